import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { FollowStatus } from '#domain/run/follow.ts';
import type { RunJson } from '#domain/run/run.ts';
import { type Command, type Ended, eventually, json, openProject, type Project } from '../process/harness.ts';
import { TestRepository, write } from '../worktree/repository.ts';
import type { GitHubModel, Job, Posted } from './github-model.ts';
import { GitHubServer } from './github-server.ts';

/** A repository on the mock of GitHub. */
export async function hostedRepository(files: Record<string, string>, host?: string) {
  const repository = new TestRepository(undefined, files);
  const bare = join(repository.folder, 'origin.git');
  repository.git('clone', '--quiet', '--bare', '.', bare);
  repository.git('remote', 'add', 'origin', bare);
  repository.git('fetch', '--quiet', 'origin');
  const github = await GitHubServer.start(repository.folder, bare, host);
  onTestFinished(() => github.close());
  // gh finds the repository by this remote. Git never contacts it.
  repository.git('remote', 'add', 'github', `https://${github.model.host}/acme/app.git`);
  return { bare, github, repository };
}

interface Options {
  readonly files?: Record<string, string>;
  /** Keys of the task file. */
  readonly plan?: object;
  readonly host?: string;
}

/** A plan whose tasks `a` and `b` write `a.txt` and `b.txt`. Its `verify` fails if a file has the word `invalid`. */
export class FollowedProject {
  readonly github: GitHubServer;
  readonly model: GitHubModel;
  readonly repository: TestRepository;
  readonly bare: string;
  readonly project: Project;
  readonly planFile: string;
  readonly executor: string;

  static async open({ files = { 'base.txt': 'base\n' }, host, plan = {} }: Options = {}): Promise<FollowedProject> {
    return new FollowedProject(await hostedRepository(files, host), plan);
  }

  private constructor({ bare, github, repository }: Awaited<ReturnType<typeof hostedRepository>>, keys: object) {
    const opened = openProject({ ...github.environment, RAFT_MANAGER_POLL_INTERVAL: '150ms' });
    const place = { cwd: repository.top };
    this.project = { ...opened, run: (args) => opened.run(args, place), start: (args) => opened.start(args, place) };
    [this.bare, this.github, this.model, this.repository] = [bare, github, github.model, repository];
    const prelude = `here='${opened.folder}'\n`;
    this.executor = `exec: node ${join(import.meta.dirname, 'agent.mjs')} ${opened.folder} {promptFile}`;
    const check = `${prelude}[ ! -e "$here/during-verify" ] || . "$here/during-verify"; ! git grep -q invalid`;
    const tasks = ['a', 'b'].map((id) => ({ id, prompt: `Write the file of ${id}` }));
    const plan = { workspace: 'worktree', verify: `bash ${opened.write('verify.sh', check)}`, tasks, ...keys };
    this.planFile = opened.write('plan.json', JSON.stringify(plan));
  }

  runArguments(...flags: readonly string[]): readonly string[] {
    return ['run', this.planFile, '--agents', '1', '--executor', this.executor, '--pr', ...flags];
  }

  /** Runs the plan until its pull request is open, and returns the id of the run. */
  async deliver(...flags: readonly string[]): Promise<string> {
    return (await json<{ run: string }>(this.project, this.runArguments(...flags))).run;
  }

  follow(...args: readonly string[]): Command {
    return this.project.start(['runs', 'follow', ...args]);
  }

  /** Inside the test's process, because tests poll it. */
  runs(): Promise<readonly RunJson[]> {
    return json({ run: (args) => this.project.call(args, { cwd: this.repository.top }) }, ['runs']);
  }

  /** Waits until the log has such a status. */
  status(what: string, matches: (status: FollowStatus) => unknown): Promise<FollowStatus> {
    let seen: FollowStatus | undefined;
    return eventually(
      () => `${what}; last seen: ${JSON.stringify(seen)}`,
      async () => {
        seen = (await this.runs()).findLast(({ follow }) => follow !== undefined)?.follow;
        return seen !== undefined && Boolean(matches(seen)) && seen;
      },
    );
  }

  /** Waits for the reply to a comment. */
  reply(comment: Posted | undefined, pattern = /./): Promise<string> {
    return eventually(`a reply to "${comment?.body}" that matches ${pattern}`, () =>
      comment === undefined ? undefined : this.model.repliesTo(comment).find((body) => pattern.test(body)),
    );
  }

  /** Squashes the pull request, and waits for the follower. */
  merge(follower: Command): Promise<Ended> {
    this.model.squash();
    return follower.ended;
  }

  /** A job that fails, with `log`, until `fails` is false for the commit. */
  job(name: string, fails: boolean, log = ''): Job {
    return fails ? { name, state: 'FAILURE', log } : { name, state: 'SUCCESS' };
  }

  /** Pushes a commit from another clone. `start`: the commit to build on, which rewrites the branch. */
  pushAsOther(branch: string, files: Record<string, string>, start = `origin/${branch}`): string {
    const clone = join(this.repository.folder, 'other');
    mkdirSync(clone, { recursive: true });
    const git = (...args: readonly string[]): string => this.repository.in(clone, ...args);
    git('init', '--quiet');
    git('fetch', '--quiet', '--force', this.bare, 'refs/heads/*:refs/remotes/origin/*');
    git('checkout', '--quiet', '--detach', start);
    write(clone, files);
    git('add', '--all');
    git('commit', '--quiet', '--message', `other: ${Object.keys(files).join()}`);
    git('push', '--quiet', '--force', this.bare, `HEAD:refs/heads/${branch}`);
    return git('rev-parse', 'HEAD');
  }

  /** Makes the next agent of a repair wait. The result resolves when it does, with the function that lets it continue. */
  async holdRepair(): Promise<() => void> {
    const { project } = this;
    project.write(
      'during-repair',
      'rm "$here/during-repair"; touch "$here/held"; while [ -e "$here/held" ] && ! [ -s "$here/held" ]; do sleep 0.05; done; rm -f "$here/held"',
    );
    await eventually('an agent of a repair', () => this.exists('held'));
    return () => void project.write('held', 'go');
  }

  exists(name: string): boolean {
    return existsSync(join(this.project.folder, name));
  }

  hook(gitDirectory: string, name: string, script: string): void {
    mkdirSync(join(gitDirectory, 'hooks'), { recursive: true });
    writeFileSync(join(gitDirectory, 'hooks', name), `#!/bin/bash\nhere='${this.project.folder}'\n${script}\n`, {
      mode: 0o755,
    });
  }

  /** The prompts that the agents of repairs have received. */
  get prompts(): readonly string[] {
    return this.project.read('prompts').split(/^### /m).slice(1);
  }

  /** The subjects of the commits of the pull request, oldest first. */
  get subjects(): readonly string[] {
    return (
      this.model
        .git('log', '--first-parent', '--reverse', '--format=%s', `main..${this.model.headOf()}`)
        ?.split('\n') ?? []
    );
  }

  file(path: string): string | undefined {
    return this.model.read(this.model.headOf(), path);
  }

  /** The refs of runs, here and in the remote. */
  get refs(): readonly string[] {
    const all = [this.repository.top, this.bare].map((at) =>
      this.repository.in(at, 'for-each-ref', '--format=%(refname)'),
    );
    return all.flatMap((refs) => refs.split('\n')).filter((ref) => ref.includes('raft'));
  }
}
