/** The voters change while the cluster runs. No node's properties change unless a script says so. */
import type {
  AdminRequestName,
  ControllerRequests,
} from "../../../../src/core/metadata/commands.ts";
import { toOttlaError } from "../../../../src/core/model/errors.ts";
import type { BrokerId } from "../../../../src/core/model/ids.ts";
import type { Scenario } from "../scenario.ts";
import { type Script, scenario } from "../script/script.ts";
import { Disaster } from "../tiering/disaster.ts";
import { block } from "./failed-links.ts";
import { untilVoterSet } from "./voter-replacement.ts";

const FIVE = { brokers: 5, replicas: [1, 2, 5] };
const SEVEN = { brokers: 7, replicas: [4, 5, 6] };
const CLUSTER_ID = "5L6g3nShT-eMCtK--X86sw";

const oldProperties = scenario(
  "voters-outlast-properties",
  "a dead voter is replaced, and neither old properties nor its return undo that",
  { ...FIVE, snapshotBytes: 600 },
  async (script) => {
    await lose(script, 3);
    script.expectEqual("a dead majority", await change(script, [1, 3]), "INVALID_REQUEST");
    await changeAndWait(script, [1, 2, 4]);
    await restart(script, 1, 2, 4, 5);
    await lose(script, 1);
    await script.produce("without voters 1 and 3");
    script.start(1, 3);
    await script.untilAtRest();
    await expectToStay(script, [1, 2, 4]);

    script.kill(4);
    script.wipe(4);
    script.start(4);
    await script.until(
      "the new voter is missed",
      () => script.image.brokers.get(4)?.fenced === true,
    );
    await script.untilAtRest();
    await lose(script, 2);
  },
);

const interrupted = scenario(
  "voter-change-interrupted",
  "the new voter dies as the change begins, and the controller at each step of the next one",
  FIVE,
  async (script) => {
    await lose(script, 3);
    await change(script, [1, 2, 4], false);
    await untilVoterSet(script, 1);
    await lose(script, 4);
    script.start(3, 4);
    await untilVoters(script, [1, 2, 4]);
    for (const [step, voters] of [
      [1, [3, 4, 5]],
      [2, [1, 2, 3]],
      [3, [3, 4, 5]],
    ] as const) {
      await script.untilAtRest();
      await change(script, voters, false);
      const leader = await untilVoterSet(script, step);
      script.losePower(leader);
      await script.wait(500);
      script.start(leader);
      await untilVoters(script, voters);
    }
  },
);

const allReplaced = scenario(
  "all-voters-replaced",
  "a broker that slept finds the new voters, and the old ones return empty and found no cluster",
  { ...SEVEN, overrides: { clusterId: CLUSTER_ID, formationDelayMs: 1_000 } },
  async (script) => {
    await lose(script, 7);
    await changeAndWait(script, [4, 5, 6]);
    await lose(script, 1, 2, 3);
    await script.produce("without the first voters");
    script.start(7);
    await script.until("broker 7 serves", () => script.image.brokers.get(7)?.fenced === false);

    for (const brokerId of [1, 2, 3]) {
      await ask(script, "unregister-broker", { brokerId });
      script.wipe(brokerId);
    }
    script.start(1, 2, 3);
    await script.untilAtRest();
    await expectToStay(script, [4, 5, 6]);
  },
);

const stalledFounder = scenario(
  "empty-founder-stalls",
  "the founder of a grown cluster returns empty and stalls, and still waits to be found",
  { brokers: 3, voters: 1, replicas: [2, 3], overrides: { formationDelayMs: 1_000 } },
  async (script) => {
    const { clusterId } = script.image;
    await changeAndWait(script, [1, 2, 3]);
    await lose(script, 1);
    script.wipe(1);
    script.cut([1], [2, 3]);
    script.start(1);
    await script.wait(200);
    script.pause(1);
    await script.wait(2_000);
    script.join([1], [2, 3]);
    script.resume(1);
    await script.until("broker 1 serves", () => script.image.brokers.get(1)?.fenced === false);
    script.expectEqual("the cluster", script.image.clusterId, clusterId);
  },
);

const newcomer = scenario(
  "newcomer-with-old-voters",
  "a new broker that lists only former voters is told of the current ones",
  SEVEN,
  async (script) => {
    await lose(script, 7);
    await ask(script, "unregister-broker", { brokerId: 7 });
    script.wipe(7);
    await changeAndWait(script, [4, 5, 6]);
    script.start(7);
    await script.untilAtRest();
  },
);

const unreachable = scenario(
  "new-voter-cannot-be-dialled",
  "a node behind a firewall gets no vote until that opens, and does not count when it closes again",
  { brokers: 4, replicas: [1, 2, 3] },
  async (script) => {
    const heal = block(script, [1, 2, 3], [4], "refused");
    await change(script, [1, 2, 4]);
    await script.wait(2_000);
    script.expect("the change waits", script.cluster.isChangingVoters);
    heal();
    await untilVoters(script, [1, 2, 4]);
    block(script, [1, 2, 3], [4], "refused");
    await script.wait(8_000);
    script.expectEqual("a majority that needs it", await change(script, [1, 4]), "INVALID_REQUEST");
  },
);

const edited = scenario(
  "voters-edited-after-change",
  "controller.quorum.voters counts again once a majority of the voters runs with a new list",
  FIVE,
  async (script) => {
    const edit = async (ids: readonly BrokerId[], list: readonly BrokerId[]): Promise<void> => {
      for (const id of ids) script.listedVoters.set(id, list);
      for (const id of ids) await restart(script, id);
    };
    await changeAndWait(script, [1, 2, 4]);
    await edit([1], [1, 2, 5]);
    await edit([2], [2, 3, 4]);
    await expectToStay(script, [1, 2, 4]);
    await edit([4], [1, 2, 5]);
    await untilVoters(script, [1, 2, 5]);
    await expectToStay(script, [1, 2, 5]);
    // The first list is outdated until every voter has been given the current one.
    await edit([2, 5], [1, 2, 5]);
    await edit([1, 2], [1, 2, 3]);
    await untilVoters(script, [1, 2, 3]);
  },
);

const repaired = scenario(
  "voters-repaired",
  "automatic repair replaces two lost voters in turn, by nodes on machines without a voter",
  {
    brokers: 7,
    replicas: [1, 6, 7],
    machineOf: (id) => `machine-${id <= 5 ? ((id - 1) % 3) + 1 : id}`,
    properties: { "auto.repair.after.ms": "3000" },
  },
  async (script) => {
    await lose(script, 3);
    await untilVoters(script, [1, 2, 6]);
    await lose(script, 2, 5);
    await untilVoters(script, [1, 6, 7]);
    await lose(script, 7);
    await script.wait(5_000);
    await expectToStay(script, [1, 6, 7]);
  },
);

const recovered: Scenario = {
  name: "recover-after-voter-change",
  title: "a cluster is recovered after its voters have changed, and the lost voters return",
  run: () =>
    Disaster.play({ brokers: 5, voters: 3 }, async (it) => {
      const voters = async (): Promise<unknown> => {
        await it.world.runFor(5_000);
        const { quorum } = await it.admin((admin) => admin.describeCluster());
        return quorum?.voters.map(({ id }) => id);
      };
      await it.create("orders", { "min.insync.replicas": "2" }, [1, 2, 3]);
      await it.write("orders", 3);
      await it.admin((admin) => admin.changeVoters([1, 4, 5]));
      it.expect("the voters", await voters(), [1, 4, 5]);
      it.kill(1, 2, 3);
      it.lose(4, 5);
      it.expect("the lost nodes", (await it.recover(0)).lost, [4, 5]);
      await it.start(2, 3);
      await it.write("orders", 3);
      await it.start(4, 5);
      it.expect("the voters", await voters(), [1, 4, 5]);
      await it.expectLedger("orders");
    }),
};

const recoveredElsewhere: Scenario = {
  name: "recover-on-unlisted-voter",
  title:
    "a voter that no list names is recovered, and the listed nodes return without metadata and join it",
  run: () =>
    Disaster.play({ brokers: 4, voters: 3, overrides: { formationDelayMs: 1_000 } }, async (it) => {
      await it.create("orders", { "min.insync.replicas": "1" }, [4, 1, 2]);
      await it.write("orders", 3);
      await it.admin((admin) => admin.changeVoters([1, 2, 4]));
      await it.world.runFor(5_000);
      it.kill(4);
      it.lose(1, 2);
      await it.loseMetadata(3);
      await it.recover(0, [], 4);
      await it.start(3);
      it.kill(3);
      await it.start(1, 2);
      await it.expectLedger("orders");
    }),
};

const strayFounder: Scenario = {
  name: "stray-founder-stops-no-voter",
  title: "the founder of a grown cluster starts empty and alone, and the other voters still serve",
  run: () =>
    Disaster.play({ brokers: 3, voters: 1 }, async (it) => {
      await it.create("orders", {}, [2, 3]);
      await it.write("orders", 3);
      await it.admin((admin) => admin.changeVoters([1, 2, 3], { confirm: true }));
      await it.world.runFor(5_000);
      it.kill(2, 3);
      it.lose(1);
      await it.start(1);
      await it.start(2, 3);
      it.kill(1);
      await it.start(1);
      await it.world.runFor(5_000);
      it.expect(
        "the other voters serve",
        [2, 3].every((id) => it.isReady(id)),
        true,
      );
    }),
};

const secondCluster: Scenario = {
  name: "former-voters-found-second-cluster",
  title:
    "former voters start empty and alone with the cluster's id, and no node with data joins them",
  run: () => {
    const overrides = { clusterId: CLUSTER_ID, metadataMaxRecordBytesBetweenSnapshots: 20_000 };
    return Disaster.play({ brokers: 7, voters: 3, overrides }, async (it) => {
      await it.create("orders", {}, [4, 5, 7]);
      await it.create("alone", { "min.insync.replicas": "1" }, [7]);
      await it.write("orders", 3);
      await it.write("alone", 3);
      it.kill(7);
      await it.admin((admin) => admin.changeVoters([4, 5, 6]));
      await it.world.runFor(5_000);
      it.kill(4, 5, 6);
      it.lose(1, 2, 3);
      await it.start(1, 2, 3);
      // They compact the entries that they could have compared with those of broker 7.
      await it.admin(async (admin) => {
        for (let round = 0; round < 1_500; round++) {
          const changes = [
            { key: "log.retention.ms", operation: "set", value: `${1e9 + round}` },
          ] as const;
          await admin.alterConfigs([{ type: "broker", name: "", changes }]);
        }
      });
      it.launch(7);
      await it.world.runFor(15_000);
      it.expect("broker 7, which missed the change, serves", it.isReady(7), false);
      await it.start(4, 5, 6);
      await it.until("broker 7 serves", () => it.isReady(7));
      it.kill(1, 2, 3);
      await it.expectLedger("orders");
      await it.expectLedger("alone");
    });
  },
};

export const VOTER_CHANGES = [
  oldProperties,
  interrupted,
  allReplaced,
  stalledFounder,
  newcomer,
  unreachable,
  edited,
  repaired,
  recovered,
  recoveredElsewhere,
  strayFounder,
  secondCluster,
];

/** Returns the error's code, or "" if the request succeeded or is not awaited. */
async function ask<Name extends AdminRequestName>(
  script: Script,
  name: Name,
  request: ControllerRequests[Name]["request"],
  isAwaited = true,
): Promise<string> {
  const called = script.clients.call(script.controller, name, (api) =>
    api.controller(name, request, 5_000),
  );
  if (isAwaited) await script.until(`${name} is answered`, () => called.settled);
  return called.error === undefined ? "" : toOttlaError(called.error).code;
}

function change(script: Script, voterIds: readonly BrokerId[], isAwaited = true): Promise<string> {
  return ask(script, "change-voters", { voterIds, validateOnly: false }, isAwaited);
}

async function changeAndWait(script: Script, ids: readonly BrokerId[]): Promise<void> {
  script.expectEqual("the change is accepted", await change(script, ids), "");
  await untilVoters(script, ids);
}

function hasVoters({ cluster }: Script, ids: readonly BrokerId[]): boolean {
  return cluster.voterIds.join() === ids.join() && !cluster.isChangingVoters;
}

function untilVoters(script: Script, ids: readonly BrokerId[]): Promise<void> {
  return script.until(`the voters are ${ids}`, () => hasVoters(script, ids));
}

async function expectToStay(script: Script, ids: readonly BrokerId[]): Promise<void> {
  await script.wait(2_000);
  script.expect(`the voters stay ${ids}`, hasVoters(script, ids));
}

/** Only a working quorum can fence them. */
async function lose(script: Script, ...ids: readonly BrokerId[]): Promise<void> {
  script.kill(...ids);
  await script.until(`brokers ${ids} are fenced`, () =>
    ids.every((id) => script.image.brokers.get(id)?.fenced === true),
  );
  await script.wait(1_200);
}

async function restart(script: Script, ...ids: readonly BrokerId[]): Promise<void> {
  const { lastBrokerEpoch } = script.image;
  script.losePower(...ids);
  script.start(...ids);
  await script.until(`brokers ${ids} serve again`, () =>
    ids.every((id) => {
      const { epoch = 0, fenced } = script.image.brokers.get(id) ?? {};
      return epoch > lastBrokerEpoch && !fenced;
    }),
  );
}
