/** Gives a coder the instructions of the user's checkout. Source: https://developers.openai.com/codex/guides/agents-md */
import { dirname, join, resolve } from 'node:path';
import { isFile } from '../../../sandbox/paths.ts';
import { settingsError } from '../../results/causes.ts';
import { mirrorCheckout } from '../checkout-mirror.ts';
import type { ScriptPlace } from '../checkout-scripts.ts';
import type { ClientCall } from '../client.ts';
import { directoriesUpTo, readSettingsFile, readSettingsText, strings } from '../settings-files.ts';
import { inlineToml } from './inline-toml.ts';
import { type CodexSettings, globalConfigFiles } from './settings.ts';

/** The client's default for `project_doc_max_bytes`. */
const MAX_DOCUMENT_BYTES = 32 * 1024;

/**
 * The `text` that starts a conversation, and the values for `--config` that replace the worktree's instructions.
 *
 * @throws SwarmError BAD_INPUT if a file cannot be read, or only the worktree replaces the system prompt.
 */
export async function checkoutInstructions(
  call: ClientCall,
  place: ScriptPlace,
  { trust }: CodexSettings,
): Promise<{ readonly overrides: readonly string[]; readonly text: string }> {
  const { environment, execution } = call;
  const { directories, home } = await mirrorCheckout(call, place);
  const filesOf = (some: readonly string[]) =>
    trust === 'trusted' ? some.map((one) => join(one, '.codex/config.toml')) : [];
  const ofUser = await settingFinder([...filesOf(directories), ...globalConfigFiles(environment)]);
  const ofTask = await settingFinder(filesOf(directoriesUpTo(execution.cwd, execution.worktree?.root)));
  const [prompt, taskPrompt] = [ofUser, ofTask].map((find) => find('model_instructions_file'));
  if (prompt === undefined && taskPrompt !== undefined) {
    throw settingsError({
      problem: `${taskPrompt.path} sets model_instructions_file, and your checkout does not`,
      remedy: 'set it in both or in neither',
    });
  }
  const settings = {
    project_doc_max_bytes: 0,
    developer_instructions: ofUser('developer_instructions')?.value ?? (ofTask('developer_instructions') && ''),
    model_instructions_file: prompt && resolve(dirname(prompt.path), String(prompt.value).replace(/^~(?=\/)/, home)),
  };
  const names = ['AGENTS.override.md', 'AGENTS.md', ...strings.parse(ofUser('project_doc_fallback_filenames')?.value)];
  const paths = directories.toReversed().flatMap((one) => names.map((name) => join(one, name)).find(isFile) ?? []);
  const documents = trust === 'untrusted' ? [] : await Promise.all(paths.map(readSettingsText));
  const maxBytes = Number(ofUser('project_doc_max_bytes')?.value ?? MAX_DOCUMENT_BYTES);
  const text = Buffer.from(documents.join('\n\n')).toString('utf8', 0, maxBytes).trim();
  return {
    overrides: Object.entries(settings).flatMap(([key, value]) =>
      value === undefined ? [] : `${key}=${inlineToml(value)}`,
    ),
    text: text && `The project's instructions (AGENTS.md):\n\n${text}\n\n---\n\n`,
  };
}

/** Returns a function that finds a key in the first of these files that has it. */
async function settingFinder(paths: readonly string[]) {
  const files = await Promise.all(paths.map(readSettingsFile));
  return (key: string) =>
    paths.map((path, at) => ({ path, value: files[at]?.[key] })).find(({ value }) => value !== undefined);
}
