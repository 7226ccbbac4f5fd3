/**
 * A home directory for one call of Gemini CLI, with its own settings and links to everything else of the user. It is the
 * only way to pass settings: the client has no flag for them, and accepts only system files that belong to root.
 */
import { basename, dirname, join } from 'node:path';
import { symlink, writeFile } from '#base/shell/files.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { ClientCall, Nesting, NestingRequest } from '../client.ts';
import { entriesExcept, privateDirectory } from '../confinement/access.ts';
import { homeOf, realPathOf, type Settings } from '../settings-files.ts';
import { sessionDirectory } from './confinement.ts';
import { directoryOf } from './descriptor.ts';

const HOME_NAME = 'home';

/** The name of a link to the user's checkout, in the directory where the client looks for the user's instructions. */
export const CHECKOUT_LINK = 'user-checkout';

/** The entries that are not linked: the settings, and state that the client rebuilds and `sandbox: strict` hides. */
const UNLINKED = /^(settings\.json|history|projects\.json.*|state\.json)$/;

/** Creates the home in the call's temporary directory, and returns its path. `top` is the top of the user's checkout. */
export async function createPrivateHome(call: ClientCall, settings: Settings, top: string): Promise<string> {
  const original = directoryOf(call.environment, homeOf(call.environment));
  const home = join(call.tempDir, HOME_NAME);
  const directory = await privateDirectory(join(home, '.gemini'));
  // The session must outlast the call, so its directory must exist before the links are made.
  await sessionDirectory(original, realPathOf(call.execution.cwd));
  for (const path of await entriesExcept(dirname(original), /^\.gemini$/))
    await symlink(path, join(home, basename(path)));
  for (const path of await entriesExcept(original, UNLINKED)) await symlink(path, join(directory, basename(path)));
  await symlink(top, join(directory, CHECKOUT_LINK));
  await writeFile(join(directory, 'settings.json'), JSON.stringify(settings));
  return home;
}

/** Gives a confined client a copy of its private home, if it has one. It creates locks there, and the original is read-only. */
export async function nestPrivateHome({ args, tempDir }: NestingRequest): Promise<Nesting> {
  const home = shellWord(join(tempDir, HOME_NAME));
  return {
    args,
    prelude: `[ ! -d ${home} ] || { GEMINI_CLI_HOME=$(mktemp -d) && cp -RP ${home}/. "$GEMINI_CLI_HOME"; } || exit`,
  };
}
