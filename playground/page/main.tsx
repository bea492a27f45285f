import { render, type VNode } from "preact";
import { useEffect } from "preact/hooks";
import { duration } from "../../console/lib/format.ts";
import { Notice } from "../../console/ui/status.tsx";
import { lessonAt } from "../lessons/lessons.ts";
import { ACTIONS_MAX, RUN_MS_MAX } from "../recording.ts";
import { Cluster } from "./cluster.tsx";
import { Guide } from "./guide.tsx";
import { Events, Records } from "./history.tsx";
import { Navigation } from "./navigation.tsx";
import { opened, problem, start, view } from "./session.ts";

function App(): VNode {
  const lesson = lessonAt(opened.value.lesson);
  const now = view.value;
  useEffect(() => {
    document.title = `${lesson.title} · Ottla playground`;
    scrollTo(0, 0);
  }, [lesson]);
  return (
    <>
      <Navigation current={lesson} />
      <main class="stack">
        {problem.value && (
          <Notice tone="bad" alert>
            {problem.value}
          </Notice>
        )}
        {now?.hasDiverged && (
          <Notice tone="bad" alert>
            This link is damaged, or from another build of Ottla. The run below differs from the one
            that was shared.
          </Notice>
        )}
        {now?.isFull && (
          <Notice tone="info" alert>
            A run is limited to {duration(RUN_MS_MAX)} and {ACTIONS_MAX} actions. Rewind it, or
            start again.
          </Notice>
        )}
        <Guide lesson={lesson} view={now} />
        {now ? (
          <>
            <Cluster view={now} />
            <div class="history">
              <Records view={now} />
              <Events view={now} />
            </div>
            <p class="soft small">
              The brokers and clients are Ottla's production code. Their clocks, disks and network
              are simulated. Seed {now.recording.seed}, trace{" "}
              <code id="trace">{now.recording.end.trace}</code>.
            </p>
          </>
        ) : (
          <p class="card state soft">Starting three brokers…</p>
        )}
      </main>
    </>
  );
}

const root = document.getElementById("app") as HTMLElement;
root.replaceChildren();
start();
render(<App />, root);
