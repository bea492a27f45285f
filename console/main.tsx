import { render } from "preact";
import { watchConnection } from "./lib/connection.ts";
import { startRouter } from "./lib/router.ts";
import { Shell } from "./shell.tsx";

startRouter();
void watchConnection();
render(<Shell />, document.getElementById("app") as HTMLElement);
