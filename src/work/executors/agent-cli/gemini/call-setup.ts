/** Gives one call of Gemini CLI the setup of the user's checkout instead of that of its worktree, which a task can change. */
import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isFile } from '../../../sandbox/paths.ts';
import { settingsError } from '../../results/causes.ts';
import { mirrorCheckout } from '../checkout-mirror.ts';
import type { ClientCall } from '../client.ts';
import {
  mergeSettings,
  readSettingsFile,
  readSettingsText,
  realPathOf,
  type Settings,
  strings,
} from '../settings-files.ts';
import type { TaskHooks } from '../task-hooks.ts';
import { listingNotice } from '../user-setup.ts';
import { checkoutGuardProblem, settingAt, taskSettings } from './checkout-setup.ts';
import { activeHooks } from './hooks.ts';
import { CHECKOUT_LINK, createPrivateHome } from './private-home.ts';
import { envFileText, type GeminiSettings } from './settings.ts';

type Variables = Readonly<Record<string, string>>;

/** A line of a `.env` file that replaces the client's instructions or makes a hook load further code. */
const OVERRIDING_LINE =
  /^[ \t]*(?:export\s+)?(BASH_ENV|NODE_OPTIONS|PYTHONPATH|GEMINI_(?:SYSTEM_MD|PROMPT_\w+|CLI_\w+))\b.*/gm;

/**
 * Prepares the settings of a call, and returns the variables that select them.
 *
 * @throws SwarmError BAD_INPUT when a guard of the checkout would not apply.
 */
export async function prepareGeminiSetup(
  call: ClientCall,
  settings: GeminiSettings,
  hooks: TaskHooks,
): Promise<Variables> {
  const { restartsInSandbox, user } = settings;
  const cwd = realPathOf(call.execution.cwd);
  const loadsProject = user.isTrusted && cwd === user.place.cwd;
  // The client loads the settings of `cwd` according to this variable, before `--skip-trust` overrides it.
  const trust = existsSync(join(cwd, '.gemini/settings.json')) && { GEMINI_CLI_TRUST_WORKSPACE: String(loadsProject) };
  if (loadsProject) return { ...trust };
  const problem = checkoutGuardProblem(settings, hooks);
  if (problem !== undefined) throw settingsError(problem);
  const variables = { ...(await maskedVariables(call, settings)), ...trust };
  if (restartsInSandbox) return variables;
  const top = (await mirrorCheckout(call, user.place)).directories.at(-1) ?? cwd;
  const ofTask = taskSettings(settings, call.execution.agent.tools, hooks);
  const wanted = await withInstructions(ofTask, { cwd, top }, settings);
  if (isDeepStrictEqual(wanted, user.content)) return variables;
  return { ...variables, GEMINI_CLI_HOME: await createPrivateHome(call, wanted, top) };
}

/** The notice for the hooks that only the worktree `cwd` has, as when the user's checkout is at an older commit. */
export async function worktreeHookNotices(cwd: string, { checkout, user }: GeminiSettings): Promise<readonly string[]> {
  const namesIn = (content: Settings): readonly string[] => activeHooks(content, {}).map(({ name }) => name);
  const known = [user, ...checkout].flatMap(({ content }) => namesIn(content));
  const own = namesIn(await readSettingsFile(join(cwd, '.gemini/settings.json')));
  return listingNotice(
    'not running these hooks of the worktree, which your checkout lacks',
    own.filter((name) => !known.includes(name)),
  );
}

/**
 * Adds the instruction files of the trusted checkout that the worktree lacks, or has with other content, to `wanted`. `top` is
 * that of the checkout or of its mirror.
 */
async function withInstructions(
  wanted: Settings,
  { cwd, top }: Record<'cwd' | 'top', string>,
  { checkout, user }: GeminiSettings,
): Promise<Settings> {
  const names = [...new Set([...strings.parse([settingAt(wanted, 'context.fileName')].flat()), 'GEMINI.md'])];
  const paths = checkout.flatMap(({ isTrusted, place }) =>
    isTrusted ? names.map((name) => join(place.cwd, name)) : [],
  );
  const added: string[] = [];
  for (const path of paths) {
    const name = relative(user.place.directories.at(-1) ?? cwd, path);
    const [original, copy] = [join(top, name), join(cwd, relative(user.place.cwd, path))];
    if (!isFile(original) || (isFile(copy) && (await readSettingsText(copy)) === (await readSettingsText(original))))
      continue;
    added.push(join(CHECKOUT_LINK, name));
  }
  return added.length === 0 ? wanted : mergeSettings(wanted, { context: { fileName: [...names, ...added] } });
}

/**
 * The variables of each `OVERRIDING_LINE` that only the worktree has. They are empty unless the user has set them: the
 * client takes only undefined variables from a `.env` file.
 */
async function maskedVariables({ environment, execution }: ClientCall, { user }: GeminiSettings): Promise<Variables> {
  const { cwd, directories } = user.place;
  const known = new Set((await envFileText(directories)).match(OVERRIDING_LINE));
  const text = await envFileText(directories.map((directory) => join(execution.cwd, relative(cwd, directory))));
  const added = [...text.matchAll(OVERRIDING_LINE)].filter(([line]) => !known.has(line));
  return Object.fromEntries(added.map(([, name = '']) => [name, environment[name] ?? '']));
}
