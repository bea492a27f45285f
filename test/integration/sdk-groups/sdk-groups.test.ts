import { beforeAll, describe } from "vitest";
import { startSharedCluster } from "./cluster.ts";

beforeAll(startSharedCluster);

describe("a group consumer", () => import("./consumer.ts"));
describe("concurrent handlers", () => import("./concurrent.ts"));
describe("leaving a group", () => import("./leaving.ts"));
describe("members in processes", () => import("./processes.ts"));
