/** How a simulated process ends. */

export type ProcessEnd = "crash" | "power loss" | "exit";
