/** The current build continues the mirrors that each release and each format stored. */
import { describe, expect, it } from "vitest";
import { FORMATS, loadBuild, RELEASES, REPOSITORY } from "../builds.ts";
import { readPartition } from "../read-partition.ts";
import { hasCuts, hasMirrors, MIRRORING, openSite, VALUES } from "./mirrors.ts";

const build = await loadBuild(REPOSITORY);

describe.each([...RELEASES, ...FORMATS].filter(hasMirrors))(
  "the standby of $version",
  (fixtures) => {
    it("has its marks, positions and schema ids, and fails over", async () => {
      await using standby = await openSite(build, fixtures, "standby");
      const { admin, producer } = standby;
      const mirrors = await admin.describeMirrors();
      expect(Object.fromEntries(mirrors.map(({ state, topic }) => [topic, state]))).toEqual({
        mirroring: "mirroring",
        stopped: "stopped",
        promoted: "promoted",
        "failed-over": "promoted",
      });
      const rehearsal = await standby.mirror("failover --topics mirroring --dry-run");
      expect(rehearsal.stdout).toContain("checked the retention of 1 mirror");
      for (const topic of ["mirroring", "stopped"])
        await expect(producer.send({ topic, value: "d" })).rejects.toThrow(/mirror/);
      for (const topic of ["promoted", "failed-over"])
        expect(await producer.send({ topic, value: "d" })).toMatchObject({ offset: VALUES.length });
      expect(await standby.register("string")).toBe(10_003);

      const { stdout } = await standby.mirror("failover --topics mirroring");
      expect(stdout.includes("after the cut of")).toBe(hasCuts(fixtures));
      expect(await admin.listGroupOffsets("readers")).toMatchObject([{ offset: 1 }]);
      await using queue = standby.queue();
      const offsets = [];
      for await (const job of queue.messages()) {
        await job.ack();
        if (offsets.push(job.offset) === 2) break;
      }
      expect(offsets).toEqual([0, 2]);
    });

    it("continues from its source", async () => {
      await using source = await openSite(build, fixtures, "source");
      await using standby = await openSite(build, fixtures, "standby");
      expect(await source.admin.describeMirrors()).toMatchObject([
        { topic: "promoted", state: "demoted" },
      ]);
      await source.producer.send({ ...MIRRORING, value: "d" });
      await source.admin.alterGroupOffsets("readers", [{ ...MIRRORING, offset: 4 }]);
      await standby.mirror(
        `promote --source ${source.cluster.kafkaBootstrapServers} --topics mirroring --quiet-ms 0`,
      );
      const records = await readPartition(build, standby.cluster.bootstrapServers, MIRRORING);
      expect(records.map(({ value }) => String(value))).toEqual([...VALUES, "d"]);
      expect(await standby.admin.listGroupOffsets("readers")).toMatchObject([{ offset: 4 }]);
    });
  },
);
