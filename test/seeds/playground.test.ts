/** The page offers any seed, so no lesson may depend on lucky timing. `SEED=$RANDOM` tries others. */
import { it } from "vitest";
import { LESSONS } from "../../playground/lessons/lessons.ts";
import { checkLesson } from "../playground/check-lesson.ts";

const FIRST_SEED = Number(process.env["SEED"] ?? 2);
const SEEDS_COUNT = 5;

it.each(LESSONS.slice(1))("the lesson $path ends as its text says", async (lesson) => {
  for (let index = 0; index < SEEDS_COUNT; index++) await checkLesson(lesson, FIRST_SEED + index);
});
