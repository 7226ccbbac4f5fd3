import { join } from 'node:path';
import type { Nesting, NestingRequest } from '../client.ts';
import {
  type AccessRequest,
  type ClientAccess,
  entriesExcept,
  hostsOf,
  privateDirectory,
} from '../confinement/access.ts';
import { wrapBubblewrap } from '../confinement/nested-bubblewrap.ts';
import { homeOf, readSettingsFile, table } from '../settings-files.ts';
import { CODEX_LOGINS, directoryOf } from './descriptor.ts';
import { globalConfigFiles } from './settings.ts';

/**
 * Matches the entries with the state of other sessions, which stay hidden. Those sessions execute some of it, such as
 * `shell_snapshots` and the links in `tmp`.
 */
const STATE =
  /^(auth\.json|.*\.sqlite(-\w+)?|.*\.jsonl|.*locks?|\.?tmp|archived_sessions|cache|installation_id|log|models_cache\.json|sessions|shell_snapshots)$/;

/**
 * The files and hosts that Codex needs when it is confined.
 *
 * Source: https://developers.openai.com/codex/config-advanced
 */
export async function codexAccess({ user }: AccessRequest): Promise<ClientAccess> {
  const directory = directoryOf(user, homeOf(user));
  const layers = await Promise.all(globalConfigFiles(user).map(readSettingsFile));
  const urls = layers.flatMap((layer) => [
    layer.openai_base_url,
    layer.chatgpt_base_url,
    ...Object.values(table.parse(layer.model_providers)).map((provider) => table.parse(provider).base_url),
  ]);
  return {
    login: CODEX_LOGINS.map((name) => join(directory, name)),
    copied: { path: join(directory, 'auth.json') },
    writable: [await privateDirectory(join(directory, 'sessions'))],
    readable: await entriesExcept(directory, STATE),
    hosts: ['api.openai.com', 'auth.openai.com', 'chatgpt.com', ...hostsOf([user.OPENAI_BASE_URL, ...urls])],
  };
}

const SANDBOX_FLAG = /^--sandbox=(read-only|workspace-write)$/;
const NO_SANDBOX_FLAG = '--sandbox=danger-full-access';

/**
 * The flags that remove the extra writable directories from the client's sandbox, which does not start if one of them
 * is read-only in ours.
 */
const NESTING_FLAGS = ['exclude_slash_tmp=true', 'writable_roots=[]'].map(
  (one) => `--config=sandbox_workspace_write.${one}`,
);

/**
 * Turns off the client's sandbox inside ours. On Linux, where sandboxes can be nested, it stays for an agent without
 * `unasked`, because it stands in for the agent's allow-list.
 */
export async function nestCodex({ args, tempDir, unasked, user }: NestingRequest): Promise<Nesting> {
  const isNested = !unasked && process.platform === 'linux';
  const [subcommand = '', ...rest] = isNested ? args : args.map((arg) => arg.replace(SANDBOX_FLAG, NO_SANDBOX_FLAG));
  return {
    args: [subcommand, ...NESTING_FLAGS, ...rest],
    isNested,
    isReadOnly: args.includes('--sandbox=read-only'),
    prelude: await wrapBubblewrap(tempDir, user),
  };
}
