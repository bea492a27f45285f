/** The list of lessons: links on a wide screen, and a menu on a narrow one. */
import type { VNode } from "preact";
import { theme, toggleTheme } from "../../console/lib/theme.ts";
import { Button } from "../../console/ui/button.tsx";
import { Select } from "../../console/ui/fields.tsx";
import { Icon, Logo } from "../../console/ui/icon.tsx";
import { BASICS } from "../lessons/basics.ts";
import { FAILURES } from "../lessons/failures.ts";
import type { Lesson } from "../lessons/lesson.ts";
import { LESSONS, SANDBOX } from "../lessons/lessons.ts";

export const lessonHref = (path: string): string => `#lesson=${path}`;

export function Navigation({ current }: { current: Lesson }): VNode {
  const isDark = theme.value === "dark";
  const link = (lesson: Lesson): VNode => (
    <a
      key={lesson.path}
      href={lessonHref(lesson.path)}
      aria-current={lesson === current ? "page" : undefined}
    >
      <span>{LESSONS.indexOf(lesson) || <Icon name="play" size={13} />}</span>
      {lesson.name}
    </a>
  );
  return (
    <header class="side">
      <div class="row">
        <Logo />
        <strong class="grow">Ottla playground</strong>
        <Button
          kind="quiet"
          compact
          iconOnly
          icon={isDark ? "sun" : "moon"}
          label={isDark ? "Light theme" : "Dark theme"}
          onClick={toggleTheme}
        />
      </div>
      <nav aria-label="Lessons">
        {link(SANDBOX)}
        <p>How it works</p>
        {BASICS.map(link)}
        <p>How it fails</p>
        {FAILURES.map(link)}
      </nav>
      <Select
        bare
        label="Lesson"
        value={current.path}
        options={LESSONS.map(({ name, path }, index) => [path, index ? `${index}. ${name}` : name])}
        onChange={(path) => location.assign(lessonHref(path))}
      />
    </header>
  );
}
