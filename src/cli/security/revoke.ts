/** Tells a cluster to refuse the certificates of removed brokers. */
import { resolve } from "node:path";
import { Command } from "commander";
import { REMOVED_IDS } from "../../core/config/security/removed-brokers.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import { type ClusterOptions, withAdmin, withCluster } from "../common.ts";
import { note } from "../output.ts";
import { shellWord } from "../suggestions.ts";

const TIMEOUT_MS = 5_000;

/** The security directory may be on a machine that cannot reach the cluster, so a failure only says what is left to do. */
export async function revoke(profile: string, ids: readonly number[]): Promise<boolean> {
  const changes = [{ key: REMOVED_IDS, operation: "append", value: ids.join() }] as const;
  const command = withCluster(new Command(), TIMEOUT_MS).action(async (options: ClusterOptions) => {
    await withAdmin(options, (admin) =>
      admin.alterConfigs([{ type: "broker", name: "", changes }]),
    );
  });
  try {
    await command.parseAsync(["--profile", resolve(profile)], { from: "user" });
    return true;
  } catch (thrown) {
    const again = `ottla config alter --cluster --append ${REMOVED_IDS}=${ids} --profile ${shellWord(resolve(profile))}`;
    note(`warning: the certificate is not revoked: ${toOttlaError(thrown).message}`);
    note(`Anyone who has its key can connect as that broker until you run: ${again}`);
    return false;
  }
}
