/** The guided tour. Each step has a URL, and acts on the real cluster. */
import type { VNode } from "preact";
import type { TourState } from "../../../src/cli/dev/tour/contract.ts";
import { isNotFound } from "../../lib/api.ts";
import { useCluster } from "../../lib/cluster.ts";
import { servedBy } from "../../lib/connection.ts";
import { useApi } from "../../lib/resource.ts";
import { BASE, href, segments } from "../../lib/router.ts";
import { useFrame } from "../../picture/use-frame.ts";
import { Button } from "../../ui/button.tsx";
import { Page, Tabs } from "../../ui/layout.tsx";
import { Loaded, Loading, NotFound } from "../../ui/states.tsx";
import { FailoverStep, RecoveryStep } from "./failure-steps.tsx";
import { GroupStep } from "./group-step.tsx";
import { TOUR } from "./lessons.ts";
import { AcksStep, KeyStep, ReplicationStep, TopicStep } from "./record-steps.tsx";
import type { StepProps } from "./step.tsx";

const STEPS = [
  { ...TOUR.topic, View: TopicStep },
  { ...TOUR.keys, View: KeyStep },
  { ...TOUR.replication, View: ReplicationStep },
  { ...TOUR.acks, View: AcksStep },
  { ...TOUR.consumers, View: GroupStep },
  { ...TOUR.failover, View: FailoverStep },
  { ...TOUR.recovery, View: RecoveryStep },
].map((step, index) => ({
  ...step,
  label: `${index + 1}. ${step.name}`,
  href: href(["tour", step.path]),
}));

const STATE_EVERY_MS = 1000;

export function TourPage(): VNode {
  const info = servedBy.value;
  if (info === undefined) return <Loading />;
  if (!info.apis.includes("tour")) {
    return (
      <NotFound title="Tour" back={{ label: "Cluster", href: BASE }}>
        The tour kills a broker, so only <code>ottla dev</code> offers it. Run that command and open
        the console at the address that it prints.
      </NotFound>
    );
  }
  const [, path = "topic"] = segments();
  const step = STEPS.find((each) => each.path === path);
  if (step !== undefined) return <Tour step={step} />;
  return (
    <NotFound title="Tour" back={{ label: "First step", href: href(["tour"]) }}>
      The tour has no such step.
    </NotFound>
  );
}

function Tour({ step }: { step: (typeof STEPS)[number] }): VNode {
  useCluster();
  const resource = useApi<TourState>("/tour", {}, STATE_EVERY_MS);
  const { topic, group } = resource.value ?? {};
  const live = useFrame(topic, { group });
  const isMissing = isNotFound(live.error);
  const next = STEPS[STEPS.indexOf(step) + 1];
  const View: (props: StepProps) => VNode = isMissing ? TopicStep : step.View;
  return (
    <Page
      title="Tour"
      summary="How a Kafka cluster works, shown on this one. Every number is measured."
      actions={
        <Button
          icon={next ? "right" : "connect"}
          label={next ? `Next: ${next.name}` : "Set up a client"}
          href={next?.href ?? href(["client-setup"])}
        />
      }
    >
      <Tabs label="Steps" current={step.label} tabs={STEPS} />
      <Loaded resource={resource}>
        {(tour) => (
          <View tour={tour} frame={isMissing ? undefined : live.frame} isLive={live.isLive} />
        )}
      </Loaded>
    </Page>
  );
}
