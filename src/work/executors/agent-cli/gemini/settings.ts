import { dirname, join, resolve } from 'node:path';
import { type ParseError, parse as parseJsonc } from 'jsonc-parser';
import * as z from 'zod';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { isWithin } from '#base/shell/files.ts';
import { gitFolderOf } from '#base/shell/git.ts';
import type { Execution } from '../../port.ts';
import { settingsError } from '../../results/causes.ts';
import { type ScriptPlace, scriptPlace } from '../checkout-scripts.ts';
import type { Environment } from '../client.ts';
import { requireInWorktree } from '../main-checkout.ts';
import {
  checkoutOf,
  filesIn,
  homeOf,
  projectDirectories,
  readSettingsFile,
  readSettingsText,
  realPathOf,
  type Settings,
  strings,
  table,
  tables,
  userDirectoryOf,
} from '../settings-files.ts';
import { systemFilesOf } from './descriptor.ts';

/** A `[[rule]]` of a policy file. */
export type PolicyRule = Readonly<Record<string, unknown>>;

/** A `settings.json`. A missing one is empty. */
export interface SettingsFile {
  readonly path: string;
  readonly content: Settings;
  /** Where the scripts of its hooks and servers are found. */
  readonly place: ScriptPlace;
  /** Whether the user has trusted the directory of `place` in the client. */
  readonly isTrusted: boolean;
}

/** The parts of Gemini CLI's settings that our flags could override, or that it would not load in a worktree. */
export interface GeminiSettings {
  /** The user's own file. Its `place` is the task's directory in the user's checkout. */
  readonly user: SettingsFile;
  /** The files of the user's checkout, from its top down to the task's directory. */
  readonly checkout: readonly SettingsFile[];
  /** Files and directories of the user's policies, which `--policy` replaces. */
  readonly policyPaths: readonly string[];
  /** Deny and ask rules that the client would rank below those of `--policy`, or would not load. */
  readonly restrictions: readonly PolicyRule[];
  /** The default approval mode is `plan`, which is read-only. */
  readonly isPlanning: boolean;
  /** Value of `GEMINI_SANDBOX` for the sandbox that the project asks for, unless the user's variable decides. */
  readonly sandbox: string | undefined;
  /** The client starts its own sandbox, for itself or for its tools. */
  readonly hasOwnSandbox: boolean;
  /** Whether the whole client restarts inside its own sandbox, where a private home is not available. */
  readonly restartsInSandbox: boolean;
  /** The user or the administrator has turned the client's telemetry on or off. */
  readonly hasTelemetry: boolean;
  /** The command prefixes that the user's policies allow. */
  readonly allowedPrefixes: readonly string[];
  /** Names of MCP servers. */
  readonly servers: readonly string[];
  /** The servers that the project's settings rule out. */
  readonly blockedServers: readonly string[];
}

/** The highest priority that a rule may have. */
export const MAX_PRIORITY = 999;

const settingsSchema = z.object({
  policyPaths: strings,
  adminPolicyPaths: strings,
  context: table.pipe(z.object({ fileFiltering: table.pipe(z.object({ customIgnoreFilePaths: strings })) })),
  general: table,
  mcp: table.pipe(z.object({ allowed: strings.optional(), excluded: strings })),
  mcpServers: table,
  security: table.pipe(z.object({ folderTrust: table, toolSandboxing: z.unknown().optional() })),
  telemetry: table,
  tools: table.pipe(
    z.object({
      exclude: strings,
      confirmationRequired: strings,
      core: strings.optional(),
      sandbox: z.unknown().optional(),
    }),
  ),
});

type Layer = z.output<typeof settingsSchema>;

const readLayer = async (path: string): Promise<Layer> => settingsSchema.parse(await readSettingsFile(path));

/** A line of an ignore file that is neither a comment nor an exception. */
const IGNORE_PATTERN = /^[ \t]*[^\s#!].*/gm;

/**
 * Reads the settings of the system, the user, the project and the extensions. `environment` is the client's,
 * `processEnv` that of this process. Source: https://geminicli.com/docs/reference/configuration
 *
 * @throws SwarmError BAD_INPUT when the user distrusts the directory, the worktree lacks a pattern of `.geminiignore`,
 *   or a file or path cannot be read.
 */
export async function readGeminiSettings(
  { consultation, cwd, userDirectory }: Pick<Execution, 'consultation' | 'cwd' | 'userDirectory'>,
  { environment, processEnv }: { readonly environment: Environment; readonly processEnv: Environment },
): Promise<GeminiSettings> {
  const home = environment.GEMINI_CLI_HOME || homeOf(environment);
  const { defaultsPath, systemPath } = systemFilesOf(environment);
  // The layers are ordered with the highest precedence first.
  const own = await Promise.all([systemPath, join(home, '.gemini/settings.json'), defaultsPath].map(readLayer));
  const given = userDirectory === undefined ? undefined : scriptPlace(userDirectory, environment);
  // A bare repository has no checkout, so the task's own directory takes that place.
  const place = given?.directories.some(gitFolderOf) ? given : scriptPlace(await userDirectoryOf({ cwd }), environment);
  const directories = [...new Set([...(await projectDirectories(cwd)), ...place.directories])];
  const trustFile = environment.GEMINI_CLI_TRUSTED_FOLDERS_PATH || join(home, '.gemini/trustedFolders.json');
  const trustedBy = await readTrust(directories, { processEnv, own, trustFile });
  const projects = directories
    .filter((directory) => directory !== realPathOf(home))
    .map((directory) => join(directory, '.gemini'));
  const project = await Promise.all(projects.map((directory) => readLayer(join(directory, 'settings.json'))));
  // The worktree must have the user's ignore files, because the client has no flag to pass one.
  const ignoreFiles = [...own, ...project].flatMap(({ context }) => context.fileFiltering.customIgnoreFilePaths);
  for (const name of ['.geminiignore', ...ignoreFiles]) await requireInWorktree(cwd, name, IGNORE_PATTERN);
  const extensions = await filesIn(join(home, '.gemini/extensions'));
  const manifests = await Promise.all(
    extensions.map((directory) => readLayer(join(directory, 'gemini-extension.json'))),
  );
  const pathsIn = (layers: readonly Layer[], base = cwd): readonly string[] =>
    layers
      .flatMap((layer) => [...layer.policyPaths, ...(project.includes(layer) ? layer.adminPolicyPaths : [])])
      .map((path) => resolve(base, expandPath(path, { ...environment, HOME: home })));
  const servers = [...new Set([...own, ...project, ...manifests].flatMap(({ mcpServers }) => Object.keys(mcpServers)))];
  const named = pathsIn(own.toReversed());
  const inCheckout = pathsIn([...own, ...project], await checkoutOf(cwd)).filter((path) => !named.includes(path));
  const defaultPaths = [...projects, ...extensions].map((directory) => join(directory, 'policies'));
  const lower = [...new Set([...pathsIn(project), ...inCheckout, ...defaultPaths])];
  const policyPaths = named.length > 0 ? named : [join(home, '.gemini/policies')];
  const variable = environment.GEMINI_SANDBOX;
  const restartsInSandbox = variable
    ? !/^(0|false)$/i.test(variable.trim())
    : [...own, ...project].flatMap(sandboxOf).length > 0;
  const { checkout, user } = await readFiles(place, home, trustedBy);
  const isDraft = consultation !== undefined && userDirectory === undefined;
  return {
    user,
    checkout: isDraft ? checkout.map((file) => fileForDraft(file, trustedBy)) : checkout,
    policyPaths,
    restrictions: [
      ...project.flatMap((layer) => projectRestrictions(layer, servers)),
      ...(await Promise.all(lower.map(restrictionsAt))).flat(),
    ],
    isPlanning: [own, project].some(
      (layers) => layers.flatMap(({ general }) => general.defaultApprovalMode ?? [])[0] === 'plan',
    ),
    sandbox: variable === undefined ? project.flatMap(sandboxOf)[0] : undefined,
    hasOwnSandbox: restartsInSandbox || [...own, ...project].some(({ security }) => security.toolSandboxing === true),
    restartsInSandbox,
    hasTelemetry:
      [...own, ...project].some(({ telemetry }) => telemetry.enabled !== undefined) ||
      (await setsTelemetry(environment, [...directories, home])),
    allowedPrefixes: (await Promise.all(policyPaths.map(allowedPrefixesAt))).flat(),
    servers,
    blockedServers: project.flatMap((layer) => blockedServersOf(layer, servers)),
  };
}

/** Returns the path whose entry in the trust file trusts `directory`: `/` if all are trusted, undefined if it is not. */
type TrustLookup = (directory: string) => string | undefined;

/**
 * A project's file as the planner gets it for the draft of a plan. Trust that was not given in this repository also
 * covers one that the user has merely cloned, so then only the restrictions apply.
 */
function fileForDraft(file: SettingsFile, trustedBy: TrustLookup): SettingsFile {
  const entry = trustedBy(file.place.cwd);
  if (entry === undefined || file.place.directories.some((directory) => isWithin(directory, entry))) return file;
  return { ...file, content: { ...file.content, hooks: {} }, isTrusted: false };
}

/** Reads the settings files of the user and of the checkout. */
async function readFiles(
  own: ScriptPlace,
  home: string,
  trustedBy: TrustLookup,
): Promise<Pick<GeminiSettings, 'checkout' | 'user'>> {
  const read = async (directory: string, place: ScriptPlace): Promise<SettingsFile> => {
    const path = join(directory, '.gemini/settings.json');
    const errors: ParseError[] = [];
    const content = table.parse(parseJsonc(await readSettingsText(path), errors, { allowEmptyContent: true }));
    // The parser skips what it cannot read, which may be a guard.
    if (errors.length > 0) throw settingsError({ problem: `${path} is not valid JSON`, remedy: 'fix it' });
    return { path, content, place, isTrusted: trustedBy(place.cwd) !== undefined };
  };
  const files = own.directories.flatMap((cwd, at) =>
    cwd === realPathOf(home) ? [] : read(cwd, { ...own, cwd, directories: own.directories.slice(at) }),
  );
  return { checkout: await Promise.all(files.toReversed()), user: await read(home, own) };
}

/** Whether `GEMINI_TELEMETRY_ENABLED` is set in the environment or in a `.env` file, which the client also reads. */
async function setsTelemetry(environment: Environment, directories: readonly string[]): Promise<boolean> {
  const name = 'GEMINI_TELEMETRY_ENABLED';
  return environment[name] !== undefined || (await envFileText(directories)).includes(name);
}

/** The joined text of the `.env` files that the client may load from `directories`. */
export async function envFileText(directories: readonly string[]): Promise<string> {
  const paths = directories.flatMap((directory) => [join(directory, '.gemini/.env'), join(directory, '.env')]);
  // `.env` may be a Python environment, or unreadable.
  const texts = await Promise.all(paths.map((path) => readSettingsText(path).catch(() => '')));
  return texts.join('\n');
}

/**
 * Reads the user's trust decisions. In the trust file, the longest path that contains a directory decides.
 *
 * @throws SwarmError BAD_INPUT if the user has distrusted `directories`, a decision that `--skip-trust` would override.
 */
async function readTrust(
  directories: readonly string[],
  {
    processEnv,
    own,
    trustFile,
  }: { readonly processEnv: Environment; readonly own: readonly Layer[]; readonly trustFile: string },
): Promise<TrustLookup> {
  const untrusted = (cause: string): SwarmError =>
    new SwarmError(
      'BAD_INPUT',
      `cannot run Gemini CLI in an untrusted directory: ${cause}; change that setting or use another executor`,
    );
  if (processEnv.GEMINI_RESTRICTED_MODE === 'true') throw untrusted('GEMINI_RESTRICTED_MODE is true');
  if (processEnv.GEMINI_CLI_TRUST_WORKSPACE === 'false') throw untrusted('GEMINI_CLI_TRUST_WORKSPACE is false');
  const [isEnabled] = own.flatMap(({ security }) => security.folderTrust.enabled ?? []);
  if (processEnv.GEMINI_CLI_TRUST_WORKSPACE === 'true' || isEnabled === false) return () => '/';
  const rules = Object.entries(await readSettingsFile(trustFile)).sort(([a], [b]) => b.length - a.length);
  const ruleFor = (some: readonly string[]): readonly unknown[] =>
    rules.find(([one, trust]) => {
      const root = realPathOf(trust === 'TRUST_PARENT' ? dirname(one) : one);
      return some.some((directory) => isWithin(root, directory));
    }) ?? [];
  const [path, level] = ruleFor(directories);
  if (level === 'DO_NOT_TRUST') throw untrusted(`${trustFile} marks ${path} as DO_NOT_TRUST`);
  return (directory) => {
    const [entry, trust] = ruleFor([directory]);
    return trust === 'TRUST_FOLDER' || trust === 'TRUST_PARENT' ? realPathOf(String(entry)) : undefined;
  };
}

/** Replaces `~`, `$NAME`, `${NAME}` and `${NAME:-default}`, as the client does in its settings. */
function expandPath(path: string, environment: Environment): string {
  const variable = /\$(?:(\w+)|\{(\w+)(?::-([^}]*))?\})/g;
  return path
    .replace(/^~(?=\/|$)/, '$HOME')
    .replaceAll(variable, (_text, bare?: string, braced?: string, fallback?: string) => {
      const name = bare ?? braced ?? '';
      const value = environment[name] || fallback;
      if (value !== undefined) return value;
      throw new SwarmError(
        'BAD_INPUT',
        `Gemini CLI policy path "${path}" requires the variable ${name}; pass it to the task with envFrom`,
      );
    });
}

async function rulesAt(path: string): Promise<readonly PolicyRule[]> {
  const files = await Promise.all(
    (path.endsWith('.toml') ? [path] : await filesIn(path, '.toml')).map(readSettingsFile),
  );
  return files.flatMap(({ rule }) => tables.parse(rule));
}

/** Reads the deny and ask rules. Allow rules of a project or an extension must not be promoted to the user's tier. */
async function restrictionsAt(path: string): Promise<readonly PolicyRule[]> {
  return (await rulesAt(path)).filter(({ decision }) => decision === 'deny' || decision === 'ask_user');
}

/**
 * The command prefixes that the policies at `path` allow. Omits rules that apply only to some modes or subagents, and
 * files that cannot be read, which the client reports.
 */
async function allowedPrefixesAt(path: string): Promise<readonly string[]> {
  const rules = await rulesAt(path).catch((error: unknown) => {
    if (hasCode(error, 'BAD_INPUT')) return [];
    throw error;
  });
  return rules
    .filter(
      (rule) => rule.decision === 'allow' && rule.interactive !== true && !('modes' in rule || 'subagent' in rule),
    )
    .flatMap(({ commandPrefix }) => strings.parse([commandPrefix].flat()));
}

/** The tools that a list in `tools.core` may leave out. */
const CORE_TOOLS = [
  'run_shell_command',
  'write_file',
  'replace',
  'web_fetch',
  'google_web_search',
  'read_file',
  'read_many_files',
  'grep_search',
  'glob',
  'list_directory',
  'activate_skill',
  'invoke_agent',
];

/**
 * Converts the restrictions in a project's settings to deny rules, because with `--skip-trust` the client works in a
 * project without loading its settings.
 */
function projectRestrictions(layer: Layer, servers: readonly string[]): readonly PolicyRule[] {
  const { confirmationRequired, core, exclude } = layer.tools;
  // Deny rules cannot express a tool that is limited to some arguments, so it counts as omitted.
  const whole = core?.filter((entry) => !entry.includes('(')).map(nameOf) ?? CORE_TOOLS;
  const omitted = CORE_TOOLS.filter((tool) => !whole.includes(tool));
  const denied = [...exclude, ...confirmationRequired].map((entry) => {
    const commandPrefix = /\((.+)\)$/.exec(entry)?.[1];
    const toolName = nameOf(entry);
    return toolName === 'run_shell_command' && commandPrefix !== undefined ? { toolName, commandPrefix } : { toolName };
  });
  const blocked = blockedServersOf(layer, servers).map((mcpName) => ({ toolName: '*', mcpName }));
  return [...denied, ...omitted.map((toolName) => ({ toolName })), ...blocked].map((rule) => ({
    ...rule,
    decision: 'deny',
    priority: MAX_PRIORITY,
  }));
}

/** The servers that a project's settings exclude, or leave out of `mcp.allowed` or `tools.core`. */
function blockedServersOf({ mcp, tools }: Layer, servers: readonly string[]): readonly string[] {
  const omits = (list: readonly string[] | undefined, name: string): boolean =>
    list?.some((one) => one === name || one === '*') === false;
  return [...mcp.excluded, ...servers.filter((name) => omits(mcp.allowed, name) || omits(tools.core, `mcp_${name}_*`))];
}

/**
 * The sandbox of a settings file as a value of `GEMINI_SANDBOX`; empty if it is off. `tools.sandbox` is a boolean, a
 * command such as `docker`, or a table with both.
 */
function sandboxOf({ tools: { sandbox } }: Layer): readonly string[] {
  const { command = true, enabled } = table.parse(sandbox);
  const value = enabled === true ? command : sandbox;
  return value === true || (typeof value === 'string' && !['', '0', 'false'].includes(value)) ? [String(value)] : [];
}

function nameOf(entry: string): string {
  return entry.replace(/\(.*$/s, '').replace(/^ShellTool$/, 'run_shell_command');
}
