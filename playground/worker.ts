/** The Web Worker. It answers each command with a view, and the page sends one at a time. */
import { type Command, Player } from "./run/player.ts";

const player = new Player();

addEventListener("message", ({ data }: MessageEvent<Command>) => {
  player.handle(data).then((view) => postMessage(view), reportError);
});
addEventListener("unhandledrejection", ({ reason }) => reportError(reason));
