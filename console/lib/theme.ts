/** Light or dark. The system's preference applies until the user chooses. */
import { computed, effect, signal } from "@preact/signals";

export type Theme = "light" | "dark";

const STORAGE_KEY = "ottla.theme";
const systemDark = matchMedia("(prefers-color-scheme: dark)");
const system = signal<Theme>(systemDark.matches ? "dark" : "light");
const chosen = signal(stored());

export const theme = computed<Theme>(() => chosen.value ?? system.value);

systemDark.addEventListener("change", ({ matches }) => {
  system.value = matches ? "dark" : "light";
});

effect(() => {
  document.documentElement.dataset["theme"] = theme.value;
});

/** Choosing the system's theme follows the system again. */
export function toggleTheme(): void {
  const next = theme.value === "dark" ? "light" : "dark";
  chosen.value = next === system.value ? undefined : next;
  try {
    localStorage.setItem(STORAGE_KEY, chosen.value ?? "");
  } catch {
    // Without storage, the choice lasts until the page is closed.
  }
}

function stored(): Theme | undefined {
  try {
    const value = localStorage.getItem(STORAGE_KEY);
    return value === "light" || value === "dark" ? value : undefined;
  } catch {
    return undefined;
  }
}
