import { hasCode } from '#base/errors/errors.ts';
import { type GitAnswer, type GitRun, gitSettings } from '#base/shell/git.ts';
import { type GitSetting, isEnabled, lastValue } from '#base/shell/git-settings.ts';
import { runProgram } from '#base/shell/program.ts';
import { inheritedEnvironment } from '#definitions/hooks/environment.ts';
import { gitAt, gitIn, settingsAt, type Worktree } from './place.ts';

export interface CommitSettings {
  /** True if `commit.gpgSign` is on and the key signs without a prompt. */
  readonly isSigned: boolean;
  /** Author and committer variables if git has no identity for the user; otherwise empty. */
  readonly identity: Readonly<Record<string, string>>;
}

type Git = (args: readonly string[], run?: Partial<GitRun>) => Promise<GitAnswer>;

interface Signer {
  /** The value of `gpg.format`. */
  readonly format: string;
  /** The signing program. Undefined for git's default. */
  readonly program: string | undefined;
  readonly key: string | undefined;
  readonly keyCommand: string | undefined;
}

/** The timeout of a test signature. A key that takes longer is waiting for the user. */
const PROBE_TIMEOUT_MS = 10_000;
/** How long a key is not tested again after it may have shown a prompt that nobody answered. */
const PROMPT_INTERVAL_MS = 10 * 60_000;

/** The author and committer of temporary commits, and of all commits if git has no identity for the user. */
export const FALLBACK_IDENTITY = {
  GIT_AUTHOR_NAME: 'raft-manager',
  GIT_AUTHOR_EMAIL: 'raft-manager@localhost',
  GIT_COMMITTER_NAME: 'raft-manager',
  GIT_COMMITTER_EMAIL: 'raft-manager@localhost',
};

/** When each signer that may have prompted last failed, in ms of `performance.now()`, by the signer's JSON. */
const unanswered = new Map<string, number>();

/** What `readCommitter` returned under each configuration. */
const committers = new WeakMap<readonly GitSetting[], string>();

/**
 * How to commit in this worktree without prompting. Costs a test signature if `commit.gpgSign` is on.
 * Success is not cached, because key agents forget passphrases.
 */
export async function commitSettings(worktree: Worktree): Promise<CommitSettings> {
  const git: Git = (args, run) => gitIn(worktree, args, run);
  return readCommitSettings(await gitSettings(worktree.path), { git, cwd: worktree.path, commit: 'HEAD' });
}

/** Like `commitSettings`, without a worktree. `commit` is any commit. */
export async function commitSettingsAt(repository: string, commit: string): Promise<CommitSettings> {
  const git: Git = (args, run) => gitAt({ repository }, args, run);
  return readCommitSettings(await settingsAt({ repository }), { git, cwd: repository, commit });
}

async function readCommitSettings(
  settings: readonly GitSetting[],
  probe: Omit<Probe, 'committer'>,
): Promise<CommitSettings> {
  const signer = signerIn(settings);
  const committer = committers.get(settings) ?? (await readCommitter(probe.git));
  if (committer !== undefined) committers.set(settings, committer);
  return {
    isSigned: signer !== undefined && (await canSign(signer, { ...probe, committer })),
    identity: committer === undefined ? FALLBACK_IDENTITY : {},
  };
}

/** A warning with its remedy if `commit.gpgSign` is on and commits would be unsigned. `commit` is any commit. */
export async function signingNote(repository: string, commit: string): Promise<string | undefined> {
  const git: Git = (args, run) => gitAt({ repository }, args, run);
  const signer = signerIn(await settingsAt({ repository }));
  if (signer === undefined) return undefined;
  if (await hasRepositoryProgram(signer)) {
    return "The signing program in this repository's configuration was not tested. Commits are signed only if it works without a prompt.";
  }
  if (await canSign(signer, { git, cwd: repository, commit, committer: await readCommitter(git) })) return undefined;
  return `Commits will be unsigned: commit.gpgSign is on, but the key is unavailable or needs a prompt. ${remedyFor(signer)}`;
}

function remedyFor({ format, program }: Signer): string {
  if (format === 'ssh' && program === undefined) return 'To sign them, load the key into ssh-agent: ssh-add KEY-FILE';
  return 'To sign them, unlock the key for the duration of the run, for example with: git commit-tree -S -m test "HEAD^{tree}"';
}

/**
 * Whether the signing program or key command comes only from the repository's configuration. A repository that came in
 * an archive can name any program, which must not run before the user starts work in it.
 */
async function hasRepositoryProgram({ program, keyCommand }: Signer): Promise<boolean> {
  if (program === undefined && keyCommand === undefined) return false;
  const outside = (await gitSettings('/')).filter(({ name }) => name.startsWith('gpg.'));
  return [program, keyCommand].some((name) => name !== undefined && !outside.some(({ value }) => value === name));
}

/** The signer that `settings` configure. Undefined if `commit.gpgSign` is off. */
function signerIn(settings: readonly GitSetting[]): Signer | undefined {
  const last = (...names: readonly string[]): string | undefined => lastValue(settings, ...names) || undefined;
  if (!isEnabled(settings, 'commit.gpgsign')) return undefined;
  const format = last('gpg.format') ?? 'openpgp';
  return {
    format,
    program: last(`gpg.${format}.program`, ...(format === 'openpgp' ? ['gpg.program'] : [])),
    key: last('user.signingkey'),
    keyCommand: format === 'ssh' ? last('gpg.ssh.defaultkeycommand') : undefined,
  };
}

/** The committer as `Name <address>`; undefined if git has no identity. */
async function readCommitter(git: Git): Promise<string | undefined> {
  const { exitCode, stdout } = await git(['var', 'GIT_COMMITTER_IDENT'], { exitCodes: [1, 128] });
  return exitCode === 0 ? stdout.replace(/ \d+ [+-]\d+\s*$/, '') : undefined;
}

interface Probe {
  readonly git: Git;
  readonly cwd: string;
  readonly commit: string;
  readonly committer: string | undefined;
}

type ProbeResult = 'signed' | 'failed' | 'timed-out';

async function canSign(signer: Signer, probe: Probe): Promise<boolean> {
  const id = JSON.stringify(signer);
  if (performance.now() - (unanswered.get(id) ?? -Infinity) < PROMPT_INTERVAL_MS) return false;
  const isSsh = signer.format === 'ssh';
  const result = await (isSsh ? signWithGit(probe) : signWithGnupg(signer, probe));
  // Hardware keys and password managers have no option that suppresses their prompt.
  const mayHavePrompted = result === 'timed-out' || (result === 'failed' && isSsh && signer.program !== undefined);
  if (mayHavePrompted) unanswered.set(id, performance.now());
  return result === 'signed';
}

/** Tests the key by signing an unreferenced commit. `runGit` gives ssh-keygen no way to ask for a passphrase. */
async function signWithGit({ git, commit }: Probe): Promise<ProbeResult> {
  try {
    const { exitCode } = await git(['commit-tree', '-S', '-m', 'Test the signing key', `${commit}^{tree}`], {
      environment: FALLBACK_IDENTITY,
      exitCodes: [1, 128],
      timeoutMs: PROBE_TIMEOUT_MS,
    });
    return exitCode === 0 ? 'signed' : 'failed';
  } catch (error) {
    if (hasCode(error, 'TIMEOUT')) return 'timed-out';
    throw error;
  }
}

/** Tests the key by calling the signing program directly, because git cannot tell it to fail instead of opening pinentry. */
async function signWithGnupg({ format, key, program }: Signer, { committer, cwd }: Probe): Promise<ProbeResult> {
  const user = key ?? committer;
  if (user === undefined) return 'failed';
  const { end } = await runProgram({
    program: program ?? (format === 'x509' ? 'gpgsm' : 'gpg'),
    args: ['--batch', '--no-tty', '--pinentry-mode', 'error', '--local-user', user, '--armor', '--detach-sign'],
    input: 'raft-manager',
    environment: inheritedEnvironment(process.env, ['GNUPGHOME', 'XDG_RUNTIME_DIR']),
    cwd,
    timeoutMs: PROBE_TIMEOUT_MS,
    signal: new AbortController().signal,
  });
  if (end.kind === 'timed-out') return 'timed-out';
  return end.kind === 'exited' && end.exitCode === 0 ? 'signed' : 'failed';
}

export function signingOption({ isSigned }: Pick<CommitSettings, 'isSigned'>): string {
  return isSigned ? '-S' : '--no-gpg-sign';
}
