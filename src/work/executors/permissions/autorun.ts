import { getNodeValue, parseTree } from 'jsonc-parser';
import { matchesPath } from '#base/values/wildcard.ts';
import { lintAgent } from '#definitions/agents/load.ts';
import { clientFiles } from '../../clients/catalog.ts';

/** A file that other programs execute or follow automatically, so that writing it has effects outside the task. */
export interface Autorun {
  /**
   * The names that an agent file must mention to allow writing the file: patterns for one or more path segments, in
   * lower case.
   */
  readonly names: readonly string[];
  /** A phrase that says which program executes or follows the file, and when. */
  readonly why: string;
}

const CLIENT_FILES = ['directory', 'settings', 'instructions', 'localInstructions'] as const;

/**
 * The files and directories that run automatically, matched at any depth. The project's own code and build files are
 * not listed, as agents work on them. Based on Claude Code's list:
 * https://code.claude.com/docs/en/permission-modes#protected-paths
 */
const AUTORUN: readonly Autorun[] = [
  {
    // `git~1` is the short name of `.git` on Windows disks.
    names: ['.git', 'git~*', '.gitconfig', '.gitmodules', '.config/git'],
    why: 'git runs commands configured in it',
  },
  {
    names: [
      '.husky',
      '.githooks',
      '.git-hooks',
      '.pre-commit-config.{yaml,yml}',
      '.overcommit.yml',
      '{,.}lefthook{,-local}.*',
      '{,.}simple-git-hooks.*',
      '.lintstagedrc*',
      'lint-staged.config.*',
    ],
    why: 'git hooks run it on the next commit',
  },
  {
    names: [
      '.envrc',
      '{,.}mise{,.*}.toml',
      '{,.}mise/config*.toml',
      '.autoenv*',
      '.config/fish',
      '.bash{rc,_profile,_login,_aliases,_logout}',
      '.z{shrc,profile,shenv,login,logout}',
      '.profile',
    ],
    why: 'shells run it on startup or when entering the directory',
  },
  {
    names: [
      '.vscode',
      '*.code-workspace',
      '.idea',
      '.fleet',
      '.zed',
      '.exrc',
      '.nvimrc',
      '.nvim.lua',
      '.lvimrc',
      '.dir-locals{,-2}.el',
      '.devcontainer',
      '.devcontainer.json',
      '.gitpod.yml',
    ],
    why: 'editors run tasks and programs configured in it when they open the directory',
  },
  {
    names: [
      ...CLIENT_FILES.flatMap(clientFiles).map(foldPath),
      '.claude.json',
      '.claude-plugin',
      '.mcp.json',
      'skill.md',
      'agents{,.override}.md',
      '.agent{,s}',
      '.rules',
      'hooks/hooks.json',
      '.cursor',
      '.cursorrules',
      '.windsurf',
      '.windsurfrules',
      '.cline',
      '.clinerules',
      '.roo',
      '.roorules*',
      '.roomodes',
      '.continue',
      '.kiro',
      '.junie',
      '.aider.conf.yml',
      '.amazonq',
      '.augment',
      '.factory',
      '.goosehints',
      '.kilocode',
      '.qwen',
      '.trae',
    ],
    why: 'coding agents follow its instructions and run the hooks and servers configured in it',
  },
  {
    names: [
      '.npmrc',
      '.yarnrc{,.yml}',
      '.yarn',
      '.pnp.*',
      '{,.}pnpmfile.*',
      '{,.}bunfig.toml',
      'binding.gyp',
      '.cargo',
      '.bundle',
      '.mvn',
      '{maven,gradle}-wrapper.properties',
      '.bazelrc',
      '.bazeliskrc',
      '.bazelversion',
    ],
    why: 'package managers and build tools run programs configured in it on any invocation',
  },
  {
    names: ['node_modules', 'site-packages', '*.pth', '{site,user}customize.py'],
    why: 'code installed there is run by editors, git hooks and any program that imports it',
  },
  {
    names: ['.gdbinit', '.irbrc', '.pryrc', '.rprofile', '.ripgreprc'],
    why: 'the associated program runs it when started in this directory',
  },
  {
    names: [
      '.github',
      '.gitlab',
      '.gitlab-ci.yml',
      '.gitea',
      '.forgejo',
      '.circleci',
      '.buildkite',
      '.tekton',
      '.woodpecker{,.yml,.yaml}',
      '.drone.yml',
      '.travis.yml',
      '{,.}appveyor.yml',
      'jenkinsfile',
      'azure-pipelines.yml',
      'bitbucket-pipelines.yml',
    ],
    why: 'a CI service runs it on the next push, with access to secrets',
  },
];

/** Files of which only a part is executed. `part` returns that part, or undefined when there is none. */
interface PartialAutorun extends Autorun {
  part(text: string): string | undefined;
}

/** Keys whose values are commands of package managers or git hooks. */
const COMMAND_KEYS: ReadonlySet<string> = new Set([
  'scripts',
  'lint-staged',
  'husky',
  'simple-git-hooks',
  'gitHooks',
  'pre-commit',
]);

const PARTIAL_AUTORUN: readonly PartialAutorun[] = [
  {
    names: ['package.json', 'composer.json'],
    why: 'package managers and git hooks run its scripts',
    part: commandsOf,
  },
  {
    // A directory with `HEAD`, `objects` and `refs` is a repository to git, which runs the commands in its `config`.
    names: ['head'],
    why: 'git treats a directory with this file as a repository and runs commands from its config',
    part: (text) => (isGitHead(text) ? text : undefined),
  },
];

/**
 * The `AUTORUN` entry that matches the name of a file or of one of its directories, if any. `path` is relative to the
 * workspace.
 */
export function autorunByName(path: string): Autorun | undefined {
  return AUTORUN.find((rule) => containsName(rule, foldPath(path)));
}

/** Like `autorunByName`, for the target of a rename. Its contents are unknown, so `PARTIAL_AUTORUN` applies too. */
export function autorunByNewName(path: string): Autorun | undefined {
  return autorunByName(path) ?? PARTIAL_AUTORUN.find((rule) => containsName(rule, foldPath(path)));
}

/**
 * The entry that applies if a change modifies content that is executed automatically; undefined if it does not.
 * `before` is undefined for a new file.
 */
export function autorunByChange(path: string, before: string | undefined, after: string): Autorun | undefined {
  const changes = (part: PartialAutorun['part']): boolean =>
    (before === undefined ? undefined : part(before)) !== part(after);
  const file = foldPath(path).split('/').at(-1) ?? '';
  const partial = PARTIAL_AUTORUN.find((rule) => containsName(rule, file) && changes(rule.part));
  if (partial !== undefined) return partial;
  return changes(agentFileOf)
    ? { names: ['agents', file], why: 'it defines an agent, including its permissions and hooks' }
    : undefined;
}

/** Whether `text`, a path or a pattern of an agent file, contains one of the names. `**` alone contains none. */
export function containsName({ names }: Pick<Autorun, 'names'>, text: string): boolean {
  return names.some((name) => matchesPath(`**/${name}/**`, text));
}

/** Normalizes a path as lenient file systems do: ignores case, invisible characters, and trailing dots or spaces. */
export function foldPath(path: string): string {
  const plain = path.normalize('NFKC').replaceAll(/\p{Default_Ignorable_Code_Point}/gu, '');
  return plain.toLowerCase().replaceAll(/(?<=[^/. ])[. ]+(?=\/|$)/g, '');
}

/** Whether git accepts the text as the `HEAD` of a repository: a reference or a commit hash. */
export function isGitHead(text: string): boolean {
  return /^(ref:\s*refs\/|[0-9a-f]{40})/i.test(text);
}

/**
 * The values of the `COMMAND_KEYS` in a JSON manifest, as text to compare; undefined if it has none. Parses tolerantly,
 * because some package managers allow comments, or use the first of two equal keys.
 */
function commandsOf(text: string): string | undefined {
  try {
    const commands = (parseTree(text)?.children ?? []).flatMap(({ children = [] }) => {
      const [key, value] = children;
      if (value === undefined || !COMMAND_KEYS.has(String(key?.value))) return [];
      const json = JSON.stringify(getNodeValue(value));
      return json === '{}' ? [] : `${key?.value} ${json}`;
    });
    return commands.length === 0 ? undefined : commands.join('\n');
  } catch (error) {
    // The JSON is nested too deeply for the parser, so all of it counts as commands.
    if (error instanceof RangeError) return text;
    throw error;
  }
}

/** Returns all of `text` if it is an agent file that defines more than a name, as any part can affect the agent. */
function agentFileOf(text: string): string | undefined {
  if (!text.slice(0, 1_000).includes('---')) return undefined;
  const { definition } = lintAgent({ path: '', text, sha256: '' });
  if (definition === undefined) return undefined;
  const { hooks, tools, capabilities, extra } = definition;
  const grants = [
    ...hooks.pre,
    ...hooks.post,
    ...Object.keys(hooks.claudeCode),
    ...(tools.allowed ?? []),
    ...tools.denied,
    ...capabilities,
  ];
  const isAgent = grants.length > 0 || ['permissionMode', 'mcpServers', 'skills'].some((key) => key in extra);
  return isAgent ? text : undefined;
}
