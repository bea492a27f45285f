/** nginx with its default timeouts: 60 s for HTTP and gRPC, and 10 minutes for TCP. */
import { spawnSync } from "node:child_process";
import type { ProxyProgram, Route } from "./proxy.ts";

const TEMPORARY_PATHS = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];

export const NGINX: ProxyProgram = {
  program: ["nginx", "-v", "nginx-light libnginx-mod-stream"],
  command: (file) => ["nginx", "-e", "stderr", "-c", file],
  reloadSignal: "SIGHUP",
  configuration: (routes, directory) => `
${streamModule()}
daemon off;
user root;
pid ${directory}/nginx.pid;
error_log stderr notice;
events {}
stream {
${routes
  .filter(({ protocol }) => protocol === "tcp")
  .map(server)
  .join("\n")}
}
http {
access_log off;
${TEMPORARY_PATHS.map((name) => `${name}_temp_path ${directory}/nginx-${name};`).join("\n")}
# The default of 1 MB would apply to all that a gRPC stream ever carries.
client_max_body_size 0;
${routes
  .filter(({ protocol }) => protocol !== "tcp")
  .map(server)
  .join("\n")}
}
`,
};

function server({ port, protocol, targets }: Route): string {
  const name = `to${port}`;
  const body = {
    tcp: `listen ${port}; proxy_pass ${name};`,
    grpc: `listen ${port} http2; location / { grpc_pass grpc://${name}; }`,
    http: `listen ${port}; location / { proxy_pass http://${name}; proxy_set_header Host $http_host; }`,
  }[protocol];
  const servers = targets.map((target) => `server ${target};`).join(" ");
  return `upstream ${name} { ${servers} }\nserver { ${body} }`;
}

/** Distributions build the TCP proxy as a module that must be loaded. */
function streamModule(): string {
  const { stderr: build } = spawnSync("nginx", ["-V"], { encoding: "utf8" });
  if (!build.includes("--with-stream=dynamic")) return "";
  const directory = /--modules-path=(\S+)/.exec(build)?.[1] ?? "modules";
  return `load_module ${directory}/ngx_stream_module.so;`;
}
