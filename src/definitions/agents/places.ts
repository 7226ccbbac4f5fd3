import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { PACKAGE_ROOT } from '#base/package-root.ts';

// Hooks of Claude Code and all clients of a swarm load this file: no parser and no schema library here.

/** A folder of agent files, or one agent file. */
export interface AgentPlace {
  readonly owner: AgentOwner;
  readonly path: string;
  /** Present if the owner is a plugin. */
  readonly plugin?: Plugin;
}

/** A plugin of Claude Code. */
export interface Plugin {
  /** The prefix of the names of its agents. */
  readonly name: string;
  /** Its directory. */
  readonly root: string;
}

/** Who provides the files, which also determines their precedence. */
export type AgentOwner = 'argument' | 'managed' | 'project' | 'user' | 'package' | 'plugin';

/** The default places for agents, in order of precedence. Plugins are not among them, because settings enable those. */
export function standardPlaces(client: ClientFolders): AgentPlace[] {
  return [
    { owner: 'managed', path: managedAgentFolder(client) },
    ...projectAgentFolders(client.project).map((path): AgentPlace => ({ owner: 'project', path })),
    { owner: 'user', path: userAgentFolder(client) },
    { owner: 'package', path: PACKAGE_AGENTS },
  ];
}

/** Folders that decide where Claude Code looks for agent files. */
export interface ClientFolders {
  /** The folder in which the client starts. */
  readonly project: string;
  readonly home: string;
  /** `CLAUDE_CONFIG_DIR`, which replaces `.claude` in the home folder. */
  readonly config?: string | undefined;
  /** `CLAUDE_CODE_MANAGED_SETTINGS_PATH`, which replaces the directory of the administrator. */
  readonly managed?: string | undefined;
}

/** The directory in which an administrator configures Claude Code. `chosen`: `CLAUDE_CODE_MANAGED_SETTINGS_PATH`. */
export function managedFolder(chosen: string | undefined): string {
  return chosen || (process.platform === 'darwin' ? '/Library/Application Support/ClaudeCode' : '/etc/claude-code');
}

export function managedAgentFolder({ managed }: Pick<ClientFolders, 'managed'>): string {
  return join(managedFolder(managed), '.claude/agents');
}

/**
 * `.claude/agents` of `folder` and of those above it, up to the top of the repository. The nearest one comes first, and
 * its agents count. Without a repository: of `folder` alone.
 *
 * Source: https://code.claude.com/docs/en/sub-agents
 */
export function projectAgentFolders(folder: string): readonly string[] {
  const folders = [folder];
  for (let at = folder; !existsSync(join(at, '.git')); folders.push(at)) {
    if (dirname(at) === at) return [join(folder, '.claude/agents')];
    at = dirname(at);
  }
  return folders.map((one) => join(one, '.claude/agents'));
}

export function userAgentFolder({ home, config }: ClientFolders): string {
  return join(config || join(home, '.claude'), 'agents');
}

/** The agent files of this package. */
export const PACKAGE_AGENTS = join(PACKAGE_ROOT, 'agents');

/** The agent of instances for which the user names none. */
export const DEFAULT_AGENT = join(PACKAGE_AGENTS, 'raft-manager.md');

/** The default agent for tasks in worktrees. It may edit files, because the worktree isolates its changes. */
export const WORKTREE_AGENT = join(PACKAGE_AGENTS, 'coder.md');

/**
 * SHA-256 of every text that a release had in `agents/`, this one's among them. `init` replaces and removes only such
 * texts, and their hooks need no permission. Add a line when an agent file changes, and keep the released ones.
 */
export const RELEASED_AGENTS: Readonly<Record<string, readonly string[]>> = {
  'coder.md': [
    'a7161a65338aa8bb17287027f8c471d43640c49118c0e29dba2420068657b556',
    'a1b1ba82c9e82848f2c68a04e568e70efb1ad944bd1b268da304687075200305',
    '6ae48f93855a72ea24bcfe5cce1e22e2d7622b1561218b6f4956d6cab6252a5b',
    'd1c4418fcbff192eff683abc668e96e288527ce84a56b10a298a4b6295f18014',
    '8af6e87d89a59af75de9f3613f085799778b8981c8eac7b50e8a2cbeb1d88837',
    'b742cec5bc9f3d2a2285a09d5309437acc922d50cbc800e8ec8866866a51963a',
    '019ced62ac7b4e35b3209d647a2fa21e272730f52b796575da13ec23cd859144',
    'f000e40914df665f6b6a664d65d2766aef0627ae332b687cceec86d7d0414f0d',
    'e118143dad5d940f6ece0f7fdd4be10d9328a56a0b9fe43a848aa3e6ef33508e',
  ],
  'crdt-synchronizer.md': [
    '28a594b7077f969997fab34fefe5cd821de10d51a5ee4f814c7da2097adb9a0c',
    '72aad7efc80e1c803d92c53ed903f46793943c5736ba17cd16583532b4ce2e5e',
    'a29f87f1f797c81a108bc222f6c7504704fa43f648742086340dfe85103b5d85',
    '1f1e3d3866b9e3c72b409a6bbbfab07e0483d8e5be5215eb29d14d2734d1a7dc',
  ],
  'performance-benchmarker.md': [
    '43a193458fc8605aa1f3d3c4118779af83aa521f409f4d6d9f01b271e9047796',
    '5d417afc99002266c08b12ee945de46fb6f049f76c8d8031427bcf3f1862252c',
    '8627876b833ade95163326386e8f9ccaf61284a59c27483ca3b97226cef4a347',
    '789c031b1bd5146df38648fc0eba672a51a8d6ad229c7edfe2302715f1a390f0',
  ],
  'planner.md': [
    '84bc91e5b696bf9109f9ad212e7a212bdeb192258b32c76c43eaf86fd809a68e',
    '41bd4a32ff70b4aa3038c08f6c516e54a50b7eee0c47a129b908a12eb7e031ee',
    '93a26ec21c1a4138eda2c31e930d4d790d4b0a62f9b0fa461dd83eb92307e59e',
    'a05aa8ba63232dc98ed31e3bc0c35d084f092369c9f11d394134a760c8577e8c',
    '6f11215e34a3133e143d9d4d184a900f4c0190ccecfeeb710b29821598a1eabb',
    'df26f419e1d8dc519898fbde00f4503362cdb472bb184394961e479024ee58af',
  ],
  'quorum-manager.md': [
    '2c69018172bf8baf8bc27268f3a6b1a6089da37294e83062654a31e0999f747e',
    '07c3923c72ee11b54d3efb59779cc6150a98a15c082b5307a4f1d42d96e39fa8',
    '723b9fde0f8f875ea6643bb8c9fb8479e9e2ae1c41d67e508be2160d687b6a32',
    'e585fc79a07bd04311dad52b7f5eaf1c078db9efadccc6c217d63d0dc45fce6e',
  ],
  'raft-manager.md': [
    'cdd58eda29e131d9a490675626d2ac96b1ac33bcba3639a0afb263120a52aceb',
    '33426b559cace49e464fcd3b1baa28272268d0aa0e16920f9890f3c8184efa98',
    '91d1b8dcf924f9b1d518875e101bb723ef43bac96bd66b1ab6da13503c84c4e3',
    '2585b3ef627bc4248c978b9649915048cb60fe1efd0a1dea569f05e3c95e510f',
    'ae3455f58f4959d3180c53d157b9b1feab342ee6191bd2aa87073201318c040e',
    '713d03cedf06d40b062ccd4036abe3c133ac6dfa55dbe8502678474a9e4bcd17',
    '5311c6c9d5bb0673f4ccf05774442c06d0badd9399871772cec3656d723a97e5',
    'a70fed6de8d6b1cf7d03c9b91ec5459200becfb525197eb0a61a8c50750060dd',
    'c3e4caacc21662f7c6ef943beb15b4619a8b77ee2192d6ca6ae843f745273aa2',
    '2bf4956a6318bd763fa39d3ab36058d4388543252b63806c8fc586fdb6fb8686',
  ],
  'reviewer.md': [
    'eddd302c4b8f6f4d9c341fc2c230c06acd8aa608c647456192e2657f60254db7',
    '7110d53ccb22f3dc2b4a8cf411c5193a3a3987f7b868af460164f4f801277bb0',
    '13883721f56504753db218cf0f1a6f9fea36c4e85fbf3aede2fe3a0d394502c5',
    '7f6dd41d4d60eed30703457f557cc42a27c0503a96a172ce7b19286614e16557',
    '859c52ffb8bcaf59840ca8b3666ef367dfeffd725b045f71ce54ea45d35e8f5e',
  ],
  'security-manager.md': [
    'e6dcc09ca962bf643c4f316634da0332f40bbfbea9605ce105acb2b94b57a1df',
    '54369e8a9dcbd4258161c1c71a21af71f1d1c075b6010114fb675ece233e2a6d',
    'c0cfe222d64210cbdbe06eae5299ed72e232016565663a20b0b2797347175254',
    '2f53a7dc28c90c2fe07473dab3d937740d3b18c4cababea94ce131a5a06a0aef',
    '4a74df5ba266d809f9b7e01c9018182618dfda5bfbb15f16843c4882eee1d644',
    'aea1cf4193f590a8b273fcd4f784d320e83821de96d8790f317d6abf2cb80ffe',
  ],
  'tester.md': [
    '7bd40c78328595af0241bd861bc2e1f8546c6503cd6d13e6f746c45e34344109',
    'fb3198455a7c82be0a9c606a81a76e7aee43e02e2279fd7973d726716b4afb15',
    '4860f42bcfffbac405dfd71c69e9e993215af2412607f35e4f236b2cbcbccc77',
    '31de392bf785cc49f7c1240300876fdde42cd8e778d724dedb59c60eadc13a3a',
  ],
};

/** The name of an agent file of this package, which is valid for any installation; undefined for other files. */
export function packagedName(file: string): string | undefined {
  return dirname(file) === PACKAGE_AGENTS ? basename(file) : undefined;
}

/**
 * The path of an agent file that was at `file`. If an earlier installation of this package is gone, that is the file in
 * this installation. Needed for rosters that have absolute paths of packaged agents.
 */
export function presentAgentFile(file: string): string {
  const packaged = join(PACKAGE_AGENTS, basename(file));
  const mayBePackaged = basename(dirname(file)) === 'agents' && !existsSync(file) && existsSync(packaged);
  return mayBePackaged ? packaged : file;
}
