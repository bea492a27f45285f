/** Draws a frame: brokers as columns, replicas as strips of offsets, and clients at the sides. */
import type { VNode } from "preact";
import type { BrokerState, BrokerStatus } from "../lib/cluster-state.ts";
import { compact, count, number, shownId } from "../lib/format.ts";
import { groupHref } from "../lib/router.ts";
import { Icon } from "../ui/icon.tsx";
import { Badge } from "../ui/status.tsx";
import { type Frame, type ReplicaFrame, type RowFrame, STRIP_COUNT } from "./frame.ts";

type Broker = Pick<BrokerState, "id" | "state"> & {
  /** Why the broker is down, if that is known. */
  readonly fault?: string | undefined;
};

/** From this offset on, the figures do not fit beside the role. */
const LONG_OFFSET = 9990;
const ROLES = {
  leader: "Leader",
  follower: "Follower",
  "out of sync": "Out of sync",
  "stale leader": "Stale leader",
} as const;

const isDown = (state: BrokerStatus): boolean => state === "fenced" || state === "silent";

export function Picture(props: {
  frame: Frame;
  controllerId?: number | null | undefined;
  /** The states that the rest of the page shows. They replace those of the frame. */
  states?: readonly Broker[] | undefined;
  /** Adds content at the foot of each broker. */
  footOf?: ((brokerId: number) => VNode) | undefined;
}): VNode {
  const { group, rows, topic } = props.frame;
  const brokers = props.frame.brokers.map(({ answered, id, state }): Broker => {
    const own = answered || state === "fenced" ? state : "silent";
    return props.states?.find((each) => each.id === id) ?? { id, state: own };
  });
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a wide picture must scroll by keyboard */}
      <section class="picture" aria-label={`Replicas of ${topic}`} tabIndex={0}>
        <table style={{ "--brokers": brokers.length }}>
          <thead>
            <tr>
              <th scope="col" class="picture-producers">
                Producers
              </th>
              <th scope="col" class="picture-partition">
                Partition
              </th>
              {brokers.map((broker) => (
                <BrokerHead
                  key={broker.id}
                  broker={broker}
                  isController={broker.id === props.controllerId}
                />
              ))}
              <th scope="col" class="picture-consumers">
                Consumers
                {group && group.state !== "Dead" && (
                  <a href={groupHref(group.groupId)}>{shownId(group.groupId)}</a>
                )}
              </th>
            </tr>
          </thead>
          <tbody>
            {rows.map((row) => (
              <Row key={row.partition} row={row} brokers={brokers} />
            ))}
            {props.footOf && (
              <tr>
                <td class="picture-producers" />
                <td />
                {brokers.map(({ id, state }) => (
                  <td key={id} class="picture-broker" data-down={isDown(state)}>
                    {props.footOf?.(id)}
                  </td>
                ))}
                <td class="picture-consumers" />
              </tr>
            )}
          </tbody>
        </table>
      </section>
      <ul class="picture-legend">
        <li>
          <i data-record="committed" /> Committed record
        </li>
        <li>
          <i data-record="pending" /> Not yet known to be committed
        </li>
        <li>
          <i class="picture-mark" /> High watermark (HW)
        </li>
        <li class="picture-digits">Cells show the last two digits of an offset</li>
        <li>end: the next offset</li>
        <li>ISR: in-sync replicas</li>
      </ul>
    </>
  );
}

function BrokerHead({ broker, isController }: { broker: Broker; isController: boolean }): VNode {
  const { fault, id, state } = broker;
  return (
    <th scope="col" class="picture-broker" data-down={isDown(state)}>
      <div class="picture-name">
        <Icon name={isDown(state) ? "bad" : "brokers"} />
        <span class="picture-id">Broker {id}</span>
        {isDown(state) && (
          <Badge tone="bad">{fault ?? (state === "fenced" ? "Down · fenced" : "No answer")}</Badge>
        )}
        {state === "shutting down" && <Badge tone="warn">Shutting down</Badge>}
        {state === "alive" && isController && <Badge tone="info">Controller</Badge>}
      </div>
    </th>
  );
}

function Row({ row, brokers }: { row: RowFrame; brokers: readonly Broker[] }): VNode {
  const { consumer, isr, leader, leaderEpoch, partition, rate, replicas, traced } = row;
  const isShort = leader === null || isr.length < replicas.length;
  const written = rate === null ? "–" : `${compact(rate < 10 ? rate : Math.round(rate))}/s`;
  return (
    <tr>
      <td class="picture-producers">
        <div class="picture-flow" data-active={Boolean(rate) || traced !== undefined}>
          {traced?.producer ?? (rate === 0 ? "Idle" : written)}
        </div>
      </td>
      <th scope="row" class="picture-partition">
        <div>
          <strong>{partition}</strong>
          <span>
            <span>epoch {leaderEpoch}</span>
            <span class={isShort ? "toned" : ""} data-tone={leader === null ? "bad" : "warn"}>
              {leader === null ? "No leader" : `ISR ${isr.toSorted((a, b) => a - b).join(" ")}`}
            </span>
          </span>
        </div>
      </th>
      {brokers.map(({ id, state }) => {
        const replica = replicas.find(({ brokerId }) => brokerId === id);
        return (
          <td key={id} class="picture-broker" data-down={isDown(state)}>
            {replica && <Replica replica={replica} row={row} />}
          </td>
        );
      })}
      <td class="picture-consumers">
        {consumer.clientId === null && consumer.lag === null ? (
          <span class="soft">None</span>
        ) : (
          <div class="picture-consumer">
            <div class="picture-flow" data-active={consumer.clientId !== null && Boolean(rate)} />
            <span>
              <strong>
                {consumer.clientId === null ? "Unassigned" : shownId(consumer.clientId)}
              </strong>
              {consumer.lag !== null && <span class="soft">lag {number(consumer.lag)}</span>}
            </span>
          </div>
        )}
      </td>
    </tr>
  );
}

function Replica({ replica, row }: { replica: ReplicaFrame; row: RowFrame }): VNode {
  const { brokerId, end, highWatermark, role, start } = replica;
  const { first, traced } = row;
  const offsets = Array.from({ length: STRIP_COUNT }, (_, index) => first + index);
  const stateOf = (offset: number): string => {
    if (end === null || offset >= end || offset < start) return "none";
    return offset < (highWatermark ?? traced?.offset ?? 0) ? "committed" : "pending";
  };
  const behind = end !== null && end < first ? first + STRIP_COUNT - 1 - end : 0;
  return (
    <div
      class="picture-replica"
      data-role={end === null ? "offline" : role}
      data-long={first >= LONG_OFFSET}
      data-current={traced?.brokerId === brokerId}
    >
      <div>
        <strong>{end === null ? "Offline" : ROLES[role]}</strong>
        {end !== null && (
          <span>
            {highWatermark !== null && <span>HW {number(highWatermark)}</span>}
            {highWatermark !== null && <span class="wide-only"> · </span>}
            <span>end {number(end)}</span>
          </span>
        )}
      </div>
      <div class="picture-strip" aria-hidden="true">
        {offsets.map((offset) => (
          <i
            key={offset}
            data-record={stateOf(offset)}
            data-traced={offset === traced?.offset}
            data-offset={offset < 100 ? offset : String(offset).slice(-2)}
          />
        ))}
        {highWatermark !== null && highWatermark >= first && (
          <b
            class="picture-mark"
            style={{ "--at": Math.min(1, (highWatermark - first) / STRIP_COUNT) }}
          />
        )}
        {behind > 0 && <em>{count(behind, "record")} behind</em>}
      </div>
    </div>
  );
}

export function LiveBadge({ isLive }: { isLive: boolean }): VNode {
  return (
    <Badge tone={isLive ? "good" : "warn"} dot>
      {isLive ? "Live" : "Reconnecting"}
    </Badge>
  );
}
