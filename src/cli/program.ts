/** The `ottla` command with all its subcommands. */

import type { Command } from "commander";
import { registerAcl } from "./access/acl.ts";
import { registerLimit } from "./access/limit.ts";
import { registerQuota } from "./access/quota.ts";
import { registerUser } from "./access/user.ts";
import { registerWhoAmI } from "./access/whoami.ts";
import { registerBackup } from "./backup/backup.ts";
import { registerBroker } from "./broker/broker.ts";
import { registerHealth } from "./broker/health.ts";
import { registerLog } from "./broker/log.ts";
import { registerCluster } from "./cluster/cluster.ts";
import { registerCompletion } from "./completion.ts";
import { registerConfig } from "./config/config.ts";
import { registerConnect } from "./connect/connect.ts";
import { registerDev } from "./dev/dev.ts";
import { registerGroup } from "./group/group.ts";
import { registerQueue } from "./group/queue.ts";
import { registerLogin } from "./login/login.ts";
import { registerMirror } from "./mirror/mirror.ts";
import { registerMonitor } from "./monitor/monitor.ts";
import { registerProfile } from "./profile/profile.ts";
import { registerConsume } from "./records/consume.ts";
import { registerProduce } from "./records/produce.ts";
import { registerApply } from "./resources/apply.ts";
import { registerExport } from "./resources/export.ts";
import { rootCommand } from "./root-command.ts";
import { registerSchedule } from "./schedule/schedule.ts";
import { registerSchema } from "./schema/schema.ts";
import { registerSecurity } from "./security/security.ts";
import { registerStreamsOperations } from "./streams/operations.ts";
import { registerStreams } from "./streams/streams.ts";
import { registerPartition } from "./topic/partition.ts";
import { registerTopic } from "./topic/topic.ts";
import { registerTransaction } from "./transaction/transaction.ts";

export function makeProgram(): Command {
  return rootCommand([
    registerDev,
    registerBroker,
    registerHealth,
    registerSecurity,
    registerTopic,
    registerPartition,
    registerProduce,
    registerConsume,
    registerSchedule,
    registerGroup,
    registerQueue,
    registerTransaction,
    registerStreams,
    registerStreamsOperations,
    registerSchema,
    registerCluster,
    registerBackup,
    registerMirror,
    registerConnect,
    registerMonitor,
    registerConfig,
    registerApply,
    registerExport,
    registerUser,
    registerAcl,
    registerWhoAmI,
    registerQuota,
    registerLimit,
    registerLog,
    registerProfile,
    registerLogin,
    registerCompletion,
  ]);
}
