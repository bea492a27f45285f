/** The types of `/api/v1`. Nothing else from src/ reaches the browser. */
export type * from "../../src/api/http/v1/backups-contract.ts";
export type * from "../../src/api/http/v1/cluster-contract.ts";
export type * from "../../src/api/http/v1/connectors-contract.ts";
export type * from "../../src/api/http/v1/contract.ts";
export type * from "../../src/api/http/v1/groups-contract.ts";
export type * from "../../src/api/http/v1/operations-contract.ts";
export type * from "../../src/api/http/v1/produce-contract.ts";
export type * from "../../src/api/http/v1/queues-contract.ts";
export type * from "../../src/api/http/v1/records-contract.ts";
export type * from "../../src/api/http/v1/schedules-contract.ts";
export type * from "../../src/api/http/v1/streams-contract.ts";
export type * from "../../src/api/http/v1/subjects-contract.ts";
export type * from "../../src/api/http/v1/topics-contract.ts";
export type * from "../../src/api/http/v1/transactions-contract.ts";
