export { keyOf } from "../../inspect/group-facts.ts";
