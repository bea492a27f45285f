/** The time that one tick of the Raft core stands for. */
export const TICK_MS = 50;
