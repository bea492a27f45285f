/**
 * `grpc.health.v1` and server reflection. Their libraries parse schemas as they load, which takes
 * longer than the rest of a broker's start: each is loaded on its first call.
 */

import { Buffer } from "node:buffer";
import { createRequire } from "node:module";
import type {
  handleUnaryCall,
  Server,
  ServerDuplexStream,
  ServiceDefinition,
  UntypedServiceImplementation,
} from "@grpc/grpc-js";
import { readOneAhead } from "../../adapters/grpc/request-memory.ts";
import { FILE_DESCRIPTORS } from "../../gen/ottla.descriptor.js";
import type { Timer } from "../../ports/clock.ts";
import type { Ports } from "../../ports/ports.ts";
import type { BrokerAccess } from "../../server/access/caller-api.ts";

/** How often the broker's health is polled for clients that watch it. */
const POLL_MS = 250;
/** "" is the server as a whole. */
const SERVICES: readonly string[] = [
  "",
  "ottla.v1.Records",
  "ottla.v1.Log",
  "ottla.v1.Admin",
  "ottla.v1.Groups",
  "ottla.v1.Transactions",
];
const NO_SERVICE = "unknown";
/** The limit for a reflection request, which names a service, a symbol or a file. */
const REFLECTION_REQUEST_BYTES = 16 * 1024;

export interface Diagnostics {
  stop(): void;
}

/** Registers a library's services on a server. */
type AddTo = (server: Pick<Server, "addService">) => void;

interface HealthRequest {
  readonly service: string;
}

interface Method {
  readonly handle: (...call: unknown[]) => void;
  readonly serialize: (response: unknown) => Buffer;
  readonly deserialize: (bytes: Buffer) => unknown;
}

export function addDiagnostics(server: Server, broker: BrokerAccess, ports: Ports): Diagnostics {
  const require = createRequire(import.meta.url);
  let timer: Timer | undefined;
  const health = (): AddTo => {
    const library: typeof import("grpc-health-check") = require("grpc-health-check");
    const statuses = new library.HealthImplementation();
    let reported: boolean | undefined;
    const update = (): void => {
      const { ready } = broker.health();
      if (ready === reported) return;
      reported = ready;
      for (const name of SERVICES) statuses.setStatus(name, ready ? "SERVING" : "NOT_SERVING");
    };
    update();
    timer = ports.timers.every(POLL_MS, update);
    return (to) =>
      statuses.addToServer({
        addService: (service: ServiceDefinition, implementation: UntypedServiceImplementation) =>
          to.addService(withKnownNames(service), implementation),
      } as Server);
  };
  const reflection = (): AddTo => {
    const { ReflectionService }: typeof import("@grpc/reflection") = require("@grpc/reflection");
    type Package = ConstructorParameters<typeof ReflectionService>[0];
    const fileDescriptorProtos = FILE_DESCRIPTORS.map((file) => Buffer.from(file, "base64"));
    const schema = { "ottla.v1": { fileDescriptorProtos } } as unknown as Package;
    const service = new ReflectionService(schema);
    return (to) => service.addToServer(to as Server);
  };
  addLazily(server, health, {
    "/grpc.health.v1.Health/Check": "unary",
    "/grpc.health.v1.Health/List": "unary",
    "/grpc.health.v1.Health/Watch": "serverStream",
  });
  addLazily(server, reflection, {
    "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo": "bidi",
    "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo": "bidi",
  });
  return { stop: () => timer?.cancel() };
}

/**
 * The health library keeps every service name that was ever watched, at up to 16 MB each. So all
 * unknown names are mapped to one.
 */
function withKnownNames(service: ServiceDefinition): ServiceDefinition {
  const methods = Object.entries(service).map(([name, method]) => {
    const requestDeserialize = (bytes: Buffer): HealthRequest => {
      const request: HealthRequest = method.requestDeserialize(bytes);
      return SERVICES.includes(request.service) ? request : { service: NO_SERVICE };
    };
    return [name, { ...method, requestDeserialize }];
  });
  return Object.fromEntries(methods);
}

/** Registers methods by their paths; `load` is called with the first message for one of them. */
function addLazily(
  server: Server,
  load: () => AddTo,
  types: Readonly<Record<string, "unary" | "serverStream" | "bidi">>,
): void {
  let loaded: ReadonlyMap<string, Method> | undefined;
  const method = (path: string): Method => {
    loaded ??= methodsOf(load());
    return loaded.get(path) as Method;
  };
  for (const [path, type] of Object.entries(types)) {
    const handle = (...call: unknown[]): void => {
      if (type === "bidi") applyBackpressure(call[0] as ServerDuplexStream<unknown, unknown>);
      method(path).handle(...call);
    };
    server.register(
      path,
      handle as handleUnaryCall<unknown, unknown>,
      (response: unknown) => method(path).serialize(response),
      (bytes: Buffer) => {
        // The response repeats the request up to three times.
        if (type === "bidi" && bytes.length > REFLECTION_REQUEST_BYTES)
          throw new RangeError("the name is too long");
        return method(path).deserialize(bytes);
      },
      type,
    );
  }
}

/**
 * Pauses requests while the client does not read responses. The library has no backpressure of its
 * own.
 */
function applyBackpressure(call: ServerDuplexStream<unknown, unknown>): void {
  readOneAhead(call);
  const write = call.write.bind(call) as (response: unknown) => boolean;
  call.write = (response: unknown): boolean => {
    const hasSpace = write(response);
    if (!hasSpace) call.pause();
    return hasSpace;
  };
  call.on("drain", () => call.resume());
}

function methodsOf(addTo: AddTo): ReadonlyMap<string, Method> {
  const methods = new Map<string, Method>();
  const addService = (
    service: ServiceDefinition,
    implementation: UntypedServiceImplementation,
  ): void => {
    for (const [name, definition] of Object.entries(service)) {
      const handle = implementation[name] ?? implementation[definition.originalName ?? ""];
      methods.set(definition.path, {
        handle: handle as Method["handle"],
        serialize: definition.responseSerialize,
        deserialize: definition.requestDeserialize,
      });
    }
  };
  addTo({ addService });
  return methods;
}
