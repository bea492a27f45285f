/** HAProxy has no default timeouts. These are the ones in Debian's configuration. */
import type { ProxyProgram, Route } from "./proxy.ts";

export const HAPROXY: ProxyProgram = {
  program: ["haproxy", "-v", "haproxy"],
  command: (file) => ["haproxy", "-W", "-db", "-f", file],
  reloadSignal: "SIGUSR2",
  configuration: (routes) => `
global
  maxconn 400
defaults
  # Without it, every third request to a balanced port fails while a broker is down.
  option redispatch 1
  timeout connect 5s
  timeout client 50s
  timeout server 50s
${routes.map(section).join("\n")}
`,
};

function section({ port, protocol, targets }: Route): string {
  const http2 = protocol === "grpc" ? " proto h2" : "";
  return [
    `listen to${port}`,
    `  mode ${protocol === "tcp" ? "tcp" : "http"}`,
    `  bind :${port}${http2}`,
    ...targets.map((target, index) => `  server target${index} ${target}${http2}`),
  ].join("\n");
}
