/** The globals of Node that the brokers and the SDK use. */
export { Buffer } from "node:buffer";
