/** The process of `ottla broker --processes`: checks the machine, and supervises until a stop signal. */

import { PinoLogger } from "../../adapters/logging/pino-logger.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { withOnlyVoter } from "../../server/lifecycle/voter-discovery.ts";
import { resolveOwnBootstrapServer } from "../own-bootstrap-server.ts";
import { checkMachine, mebibytes } from "../preflight.ts";
import { logConfigWarnings, type RunOptions, stopRequests } from "../run-options.ts";
import { furtherBrokers } from "./core/layout.ts";
import { memoryShareBytes, nodeArgumentsFor, refusePortsInUse } from "./resources.ts";
import { Supervisor } from "./supervisor.ts";

/** What a broker uses when its buffers are full. */
const MEMORY_LOADED_BYTES = 1024 ** 3;

export interface RunMachineOptions extends RunOptions {
  readonly count: number;
  readonly stored: readonly BrokerId[];
}

/** Returns the exit code. If the machine cannot start, it stops every broker and rejects. */
export async function runMachine(
  config: BrokerConfig,
  options: RunMachineOptions,
): Promise<number> {
  const { count, stored } = options;
  const logger = PinoLogger.create({ fields: { supervisor: true } });
  const stop = stopRequests(logger, options);
  logConfigWarnings(logger, options);
  const first = withOnlyVoter(await resolveOwnBootstrapServer(config));
  const further = furtherBrokers(first, count);
  const shareBytes = memoryShareBytes(count);
  await checkMachine(first);
  await refusePortsInUse([first, ...further]);
  if (shareBytes < MEMORY_LOADED_BYTES) {
    const fields = {
      memoryPerBroker: mebibytes(shareBytes),
      action: "Allow 2 GiB for each process.",
    };
    logger.warn("the brokers can run out of memory under heavy load", fields);
  }
  let onRefusal: (thrown: unknown) => void = () => undefined;
  const refused = new Promise<never>((_, reject) => {
    onRefusal = reject;
  });
  const nodeArguments = nodeArgumentsFor(shareBytes);
  const supervisor = new Supervisor({ first, further, stored, nodeArguments, logger, onRefusal });
  // A second signal exits without waiting for the brokers.
  process.once("exit", () => supervisor.kill());
  supervisor.start();
  try {
    const reason = await Promise.race([stop.requested, refused]);
    logger.info("all brokers are shutting down", { reason });
    return 0;
  } finally {
    await supervisor.stop();
    logger.info("all brokers have stopped");
  }
}
