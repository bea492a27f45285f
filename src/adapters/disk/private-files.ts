/**
 * Keeps data from the other users of a machine. The group's rights are left to the umask, because backup
 * agents and Kubernetes' `fsGroup` use them. LevelDB chooses its files' modes, so directories protect those.
 */
import { chmod, mkdir, stat } from "node:fs/promises";

export const PRIVATE_DIRECTORY_MODE = 0o770;
export const PRIVATE_FILE_MODE = 0o660;
const OTHERS = 0o007;

/** Creates the missing parents too. Returns the first directory that it created, if any. */
export function makePrivateDirectory(path: string): Promise<string | undefined> {
  return mkdir(path, { recursive: true, mode: PRIVATE_DIRECTORY_MODE });
}

/**
 * Takes all rights from other users, and returns whether they had any. Rejects as `chmod` does, unless
 * the path is missing. Windows has no modes, so a file keeps the ACL of its folder there.
 */
export async function makePrivate(path: string): Promise<boolean> {
  if (process.platform === "win32") return false;
  try {
    const { mode } = await stat(path);
    if ((mode & OTHERS) === 0) return false;
    await chmod(path, mode & 0o7777 & ~OTHERS);
    return true;
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code === "ENOENT") return false;
    throw thrown;
  }
}
