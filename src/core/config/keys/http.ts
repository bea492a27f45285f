/** Broker keys of the HTTP APIs. Columns: see `definitions.ts`. */
export const BROKER_CONFIGS_HTTP = `
http.allowed.hosts | list | ~ | * | read-only | yes | Further host names that the HTTP APIs accept, such as a proxy's or load balancer's.
http.apis | list | ~ | records,admin,console,registry | read-only | yes | The APIs that HTTP listeners serve besides metrics and health checks. listener.name.NAME.http.apis replaces it for one listener.
`;
