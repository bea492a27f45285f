/** A login loads the document again. The results that were on screen return if the user is the same. */
import { effect, untracked } from "@preact/signals";
import { loginMethods } from "./api.ts";
import { type Shown, shown } from "./results.ts";
import { setParams } from "./router.ts";
import { session } from "./session.ts";
import { withStorage } from "./storage.ts";

const keyOf = (principal: string): string => `ottla-results ${principal}`;

export function keepResultsAcrossLogins(): void {
  effect(() => {
    if (session.value === undefined) return;
    const key = keyOf(session.value.principal);
    if (loginMethods.value !== undefined) {
      const text = JSON.stringify(shown.value);
      withStorage(() => sessionStorage.setItem(key, text));
      return;
    }
    withStorage(() => {
      const kept = JSON.parse(sessionStorage.getItem(key) ?? "[]") as readonly Shown[];
      sessionStorage.removeItem(key);
      if (kept.length === 0) return;
      shown.value = [...kept, ...shown.peek()];
      // An empty dialog would cover them, and invite the user to repeat the action.
      untracked(() => setParams({ dialog: null }));
    });
  });
}
