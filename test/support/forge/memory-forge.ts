/** A pull request behind the port, in the test's process. Its branches are those of a real bare repository. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { vi } from 'vitest';
import type { Check, Comment, Forge, PullRequestState, Reply } from '#integrations/forge.ts';
import { read, type TestRepository } from '../worktree/repository.ts';
import { check, comment, PULL } from './readings.ts';

/** The id of the content of each file. */
export type Files = ReadonlyMap<string, string>;

/** The checks for the base, or for the merge of a head with it. `attempt` is 2 in a rerun. */
export type Ci = (files: Files, attempt: number) => Readonly<Record<string, boolean>>;

interface Build {
  readonly files: Files;
  attempt: number;
  /** How many more readings show it as running. */
  pending: number;
}

export class MemoryForge implements Forge {
  readonly host = 'github.test';
  readonly bare: string;
  branch = '';
  state: PullRequestState['state'] = 'open';
  hasDraftReview = false;
  /** The heads that `rewrite` has replaced. */
  readonly dropped: string[] = [];
  readonly comments: Comment[] = [];
  /** All that were written, also twice. */
  readonly replies: (Reply & { readonly to: string })[] = [];
  ci: Ci = () => ({});
  /** Called before each request and after its effect. An error fails the request. */
  onRequest: (moment: `${'before' | 'after'} ${'read' | 'rerun' | 'report' | 'reply'}`) => void = () => undefined;
  readonly #builds = new Map<string, Build>();
  readonly #answers = new Map<string, string>();
  #count = 0;

  constructor(repository: TestRepository) {
    this.bare = join(repository.folder, 'origin.git');
    repository.git('init', '--quiet', '--bare', '--template=', this.bare);
    this.git(['config', 'receive.autoGc', 'false']);
    repository.git('remote', 'add', 'origin', this.bare);
    repository.git('push', '--quiet', 'origin', 'main');
    const bin = join(repository.folder, 'bin');
    mkdirSync(bin);
    writeFileSync(join(bin, 'gh'), ghScript(this.bare), { mode: 0o755 });
    vi.stubEnv('PATH', `${bin}:${process.env.PATH}`);
  }

  git(args: readonly string[], input = ''): string {
    return execFileSync('git', ['--git-dir', this.bare, ...args], { encoding: 'utf8', input, stdio: 'pipe' }).trim();
  }

  /** For a question about commits, whose answer never changes. */
  #ask(...args: readonly string[]): string {
    const answer = this.#answers.get(args.join()) ?? this.git(args);
    this.#answers.set(args.join(), answer);
    return answer;
  }

  get head(): string {
    return read(this.bare, 'refs/heads', this.branch).trim();
  }

  get base(): string {
    return read(this.bare, 'refs/heads/main').trim();
  }

  filesOf(commit: string): Files {
    const lines = this.#ask('ls-tree', '-r', commit).split('\n');
    return new Map(lines.map((line) => [line.slice(53), line.slice(12, 52)]));
  }

  has(commit: string): boolean {
    return this.#ask('merge-base', this.head, commit) === commit;
  }

  get #fork(): string {
    return this.#ask('merge-base', this.head, this.base);
  }

  /** The files of the merge with the base. Each has one line, so it is undefined if both sides have changed one. */
  get merged(): Files | undefined {
    const [ours, theirs, fork] = [this.filesOf(this.head), this.filesOf(this.base), this.filesOf(this.#fork)];
    const files = new Map(ours);
    for (const path of new Set([...theirs.keys(), ...fork.keys()])) {
      const id = theirs.get(path);
      if (id === fork.get(path) || id === ours.get(path)) continue;
      if (ours.get(path) !== fork.get(path)) return undefined;
      if (id === undefined) files.delete(path);
      else files.set(path, id);
    }
    return files;
  }

  /** Adds a commit of someone else. Null deletes a file. `isRacing`: only when the follower is about to push. */
  push(branch: string, files: Readonly<Record<string, string | null>>, { isRacing = false } = {}): void {
    const changes = Object.entries(files).map(([path, text]) =>
      text === null ? `D ${path}` : `M 100644 inline ${path}\ndata <<END\n${text}\nEND`,
    );
    const commit = this.#commit(branch, `refs/heads/${branch}^0`, changes);
    if (isRacing) writeFileSync(join(this.bare, RACE), commit);
    else this.git(['fast-import', '--quiet'], commit);
  }

  /** Replaces the commits of the pull request with one that has the same files. */
  rewrite(): void {
    this.dropped.push(this.head);
    const changes = ['deleteall', ...[...this.filesOf(this.head)].map(([path, id]) => `M 100644 ${id} ${path}`)];
    this.git(['fast-import', '--quiet', '--force'], this.#commit(this.branch, this.#fork, changes));
  }

  #commit(branch: string, parent: string, changes: readonly string[]): string {
    const header = [
      `commit refs/heads/${branch}`,
      `committer Bob <bob@example.com> ${Math.floor(Date.now() / 1000)} +0000`,
    ];
    return [...header, `data <<END\nother ${++this.#count}\nEND`, `from ${parent}`, ...changes, ''].join('\n');
  }

  /** Runs CI again for the merge with the latest base. */
  rebuild(): void {
    this.#builds.delete(this.head);
  }

  post(fields: Partial<Comment>): Comment {
    const posted = comment({ id: `C${++this.#count}`, ...fields });
    this.comments.push(posted);
    return posted;
  }

  change(id: string, fields: Partial<Comment>): void {
    const at = this.comments.findIndex((one) => one.id === id);
    this.comments.splice(at, 1, comment({ ...this.comments[at], ...fields }));
  }

  edit(id: string, body: string): void {
    this.change(id, { body, revision: `edit${++this.#count}` });
  }

  /** Every poll leads to a reading. */
  async poll(ids: readonly string[]) {
    return { fingerprints: new Map(ids.map((id) => [id, `${++this.#count}`])), resumeAt: 0 };
  }

  async read(): Promise<PullRequestState> {
    this.onRequest('before read');
    const { base, branch, hasDraftReview, head, merged, state } = this;
    const onBase = Object.entries(this.ci(this.filesOf(base), 2));
    const pull: PullRequestState = {
      ...{ ...PULL, branch, hasDraftReview, head, state, comments: [...this.comments] },
      base: { name: 'main', commit: base, checks: onBase.map(([name, ok]) => check(name, ok ? 'passed' : 'failed')) },
      mergeability: merged === undefined ? 'conflicting' : 'mergeable',
      checks: this.#checks(head, merged),
    };
    this.onRequest('after read');
    return pull;
  }

  /** As on GitHub, a head with conflicts is not built, and a rerun does not see later commits of the base. */
  #checks(head: string, files: Files | undefined): readonly Check[] {
    const build = this.#builds.get(head) ?? (files && { files, attempt: 1, pending: 1 });
    if (build === undefined) return [];
    this.#builds.set(head, { ...build, pending: build.pending - 1 });
    return Object.entries(this.ci(build.files, build.attempt)).map(([name, ok]) => {
      const state = build.pending > 0 ? 'pending' : ok ? 'passed' : 'failed';
      return check(name, state, { id: `${name} ${head} ${build.attempt}`, rerunId: head });
    });
  }

  async canWrite(login: string): Promise<boolean> {
    return login === 'ann';
  }

  async rerun(head: string): Promise<'pending' | 'spent'> {
    this.onRequest('before rerun');
    const build = this.#builds.get(head);
    if (build?.attempt !== 1) return 'spent';
    this.#builds.set(head, { ...build, attempt: 2, pending: 1 });
    this.onRequest('after rerun');
    return 'pending';
  }

  async reportOf({ name }: Check) {
    this.onRequest('before report');
    return { text: `${name} has failed`, locations: [] };
  }

  async leaveNote(): Promise<void> {
    throw new Error('only a night leaves notes');
  }

  async reply({ id, reply: earlier }: Comment, reply: Reply): Promise<void> {
    const { outcome, revision } = reply;
    const last = earlier?.answers.at(-1);
    if (last?.revision === revision && last.outcome === outcome) return;
    this.onRequest('before reply');
    this.replies.push({ ...reply, to: id });
    const answers = [...(earlier?.answers ?? []), { outcome, revision }];
    this.change(id, { reply: { id: `reply to ${id}`, body: reply.text, answers, hasResponse: false } });
    this.onRequest('after reply');
  }
}

/** In the bare repository: the input of `git fast-import` for a push that is about to happen. */
export const RACE = 'race';

/** Landing asks `gh` for the pull request of its branch, directly before it pushes. One response fits all its queries. */
function ghScript(bare: string): string {
  const node = { id: PULL.id, number: 7, url: PULL.url, headRefName: 'BRANCH', headRefOid: PULL.head };
  const repository = {
    pullRequests: { nodes: [node], pageInfo: {} },
    pullRequest: { body: '', mergeQueueEntry: null },
  };
  return `#!/bin/sh
case $1 in repo) case $* in *defaultBranchRef*) echo main ;; *) echo '{"url":"https://github.com/acme/app"}' ;; esac; exit ;; esac
read -r request; branch=\${request#*'"head":"'}
case $request in *'"head":"'*) branch=\${branch%%'"'*} ;; *) branch= ;; esac
if [ -e '${bare}/${RACE}' ]; then git --git-dir '${bare}' fast-import --quiet <'${bare}/${RACE}'; rm '${bare}/${RACE}'; fi
echo '${JSON.stringify({ data: { repository } }).replace('BRANCH', `'"$branch"'`)}'
`;
}
