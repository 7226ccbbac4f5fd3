import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Environment } from '../client.ts';
import {
  type AccessRequest,
  bedrockHosts,
  type ClientAccess,
  entriesExcept,
  googleKeyFile,
  hostsOf,
  privateDirectory,
  vertexHosts,
} from '../confinement/access.ts';
import { filesIn, homeOf, readSettingsFile, table } from '../settings-files.ts';
import { directoryOf } from './descriptor.ts';
import { allowsOnlyManagedRules, readSettingsLayers } from './settings.ts';

const LOGIN = '.credentials.json';

/**
 * Matches the entries with the state of other sessions, which stay hidden. Those sessions execute some of it, such as
 * `shell-snapshots` and `session-env`.
 */
const STATE =
  /^(\.credentials\.json.*|.*\.lock(\..*)?|backups|cache|debug|file-history|history\.jsonl|ide|paste-cache|plans|projects|session-env|sessions|shell-snapshots|statsig|tasks|teams|telemetry|todos)$/;

/** Maximum length of the name of a session directory. A longer name is truncated, and gets a hash. */
const MAX_NAME_CHARS = 200;

/**
 * The files and hosts that Claude Code needs when it is confined.
 *
 * Source: https://code.claude.com/docs/en/claude-directory, https://code.claude.com/docs/en/network-config
 */
export async function claudeCodeAccess({ cwd, session, user }: AccessRequest): Promise<ClientAccess> {
  const directory = directoryOf(user, homeOf(user));
  const projects = join(directory, 'projects');
  const own = await privateDirectory(join(projects, sessionDirectoryName(cwd)));
  const forked = session.parent === undefined ? [] : await filesIn(projects);
  const { env } = await readSettingsFile(join(directory, 'settings.json'));
  const configured = Object.entries(table.parse(env)).map(([name, value]) => [name, String(value)]);
  const settings: Environment = { ...user, ...Object.fromEntries(configured) };
  // With managed rules only, the client would ignore our rules that keep its tools from the copy of the login.
  const hasManagedRulesOnly = (await readSettingsLayers(cwd, user)).some(allowsOnlyManagedRules);
  const shared = { variable: 'CLAUDE_SECURESTORAGE_CONFIG_DIR', readOnly: ['plugins'] };
  return {
    readable: [
      ...(await entriesExcept(directory, STATE)),
      ...forked.filter((one) => one !== own && existsSync(join(one, `${session.parent}.jsonl`))),
    ],
    login: [
      join(directory, LOGIN),
      join(user.CLAUDE_CONFIG_DIR || homeOf(user), '.claude.json'),
      ...(settings.CLAUDE_CODE_USE_VERTEX ? googleKeyFile(user) : []),
    ],
    ...(!hasManagedRulesOnly && { copied: { path: join(directory, LOGIN), shared } }),
    // Versions without `CLAUDE_SECURESTORAGE_CONFIG_DIR` write to the original login.
    writable: [own, join(directory, LOGIN)],
    hosts: apiHosts(settings),
    environment: { DISABLE_AUTOUPDATER: '1' },
  };
}

function sessionDirectoryName(cwd: string): string {
  const name = cwd.replaceAll(/[^a-zA-Z0-9]/g, '-');
  if (name.length <= MAX_NAME_CHARS) return name;
  const hash = cwd.split('').reduce((sum, unit) => (Math.imul(sum, 31) + unit.charCodeAt(0)) | 0, 0);
  return `${name.slice(0, MAX_NAME_CHARS)}-${Math.abs(hash).toString(36)}`;
}

function apiHosts(user: Environment): readonly string[] {
  const urls = Object.entries(user).flatMap(([name, url]) => (/^ANTHROPIC_(\w+_)?BASE_URL$/.test(name) ? [url] : []));
  const resource = user.ANTHROPIC_FOUNDRY_RESOURCE;
  return [
    'api.anthropic.com',
    'platform.claude.com',
    ...hostsOf([...urls, resource && `https://${resource}.services.ai.azure.com`]),
    ...(user.CLAUDE_CODE_USE_BEDROCK ? bedrockHosts(user) : []),
    ...(user.CLAUDE_CODE_USE_VERTEX ? vertexHosts(user.CLOUD_ML_REGION) : []),
  ];
}
