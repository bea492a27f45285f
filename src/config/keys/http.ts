/** Broker keys of the HTTP APIs. Columns: see `definitions.ts`. */
export const BROKER_CONFIGS_HTTP = `
http.allowed.hosts | list | ~ | * | read-only | yes | Host names under which the HTTP APIs may be called, besides IP addresses, localhost and the broker's advertised hosts. Add the name of a proxy or load balancer.
http.apis | list | ~ | records,admin,console,registry | read-only | yes | The APIs that HTTP listeners serve besides metrics and health checks. None by default. listener.name.NAME.http.apis replaces it for one listener.
`;
