/** A process that uploads objects of the sizes in each message to the store in its argument, and answers. */
import { openObjectStore } from "../../../src/adapters/object-store/open-object-store.ts";
import type { ListedObject } from "../../../src/ports/object-store.ts";
import { plainPuts } from "./loads.ts";

const store = await openObjectStore(process.argv[2] as string);
process.on("message", (objects: ListedObject[]) => {
  void plainPuts(store, objects).then((rate) => process.send?.(rate));
});
