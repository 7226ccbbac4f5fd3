import * as z from 'zod';
import { externalError, orElse, SwarmError } from '#base/errors/errors.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { runGh } from './gh.ts';
import { fetchIssues, type Issue, isReopenedAfter, nodesOf } from './github-issues.ts';
import { findRepository, type Repository } from './github-repository.ts';
import type { Tool } from './tool.ts';

/** Marks the item of a completed task as done. Returns a message, or undefined if it was already marked. */
export type WriteBack = (key: string, task: TaskJson) => Promise<string | undefined>;

// An item is marked only once, even after a crash, and never if a user has changed it in the meantime.

async function readIssue(gh: Tool, repository: Repository, key: string): Promise<Issue> {
  const [issue] = await fetchIssues(gh, repository, { numbers: [Number(key)], fields: ['comments', 'reopened'] });
  if (issue !== undefined) return issue;
  throw new SwarmError(
    'BAD_INPUT',
    `failed to read ${repository.path}#${key}; it may have been deleted or transferred`,
  );
}

/** Comments on issues and closes them. */
export function issueCloser(gh: Tool, repo: string | undefined): WriteBack {
  let known: Repository | undefined;
  return async (key, { endedAt, id }) => {
    known ??= await findRepository(gh, repo);
    const repository = known;
    const { path } = repository;
    const issue = await readIssue(gh, repository, key);
    if (issue.state !== 'OPEN') return undefined;
    if (isReopenedAfter(issue, endedAt ?? 0)) {
      throw new SwarmError('BAD_INPUT', `${path}#${key} was reopened after its task finished; leaving it open`);
    }
    // Not rendered. It already exists if an earlier import was interrupted between commenting and closing.
    const marker = `<!-- raft-manager: ${id} -->`;
    const hasComment = ({ comments }: typeof issue): boolean =>
      nodesOf(comments).some((comment) => comment.viewerDidAuthor && comment.body.includes(marker));
    const findEarlier = async () => (hasComment(await readIssue(gh, repository, key)) ? '' : undefined);
    const target = [`--repo=${path}`, key];
    const body = `Completed by raft-manager task \`${id}\`.\n\n${marker}`;
    if (!hasComment(issue)) await runGh(gh, ['issue', 'comment', ...target, `--body=${body}`], { findEarlier });
    await runGh(gh, ['issue', 'close', ...target, '--reason=completed']);
    return `${id} completed; closed ${path}#${key}`;
  };
}

const beadSchema = z.object({ status: z.string(), updated_at: z.string().default('') });

/** Closes beads issues with `bd`. */
export function beadCloser(bd: Tool): WriteBack {
  return async (key, { endedAt, id }) => {
    const shown = await bd(['show', `--id=${key}`, '--json']);
    const hint = `close the issue with "bd close ${key}"`;
    if (shown.exitCode === undefined) throw new SwarmError('BAD_INPUT', `bd is not installed; ${hint}`);
    const value: unknown = orElse(
      (): unknown => JSON.parse(shown.stdout),
      () => undefined,
    );
    // From release 2 on, or with BD_JSON_ENVELOPE=1, the result is in `data`.
    const { data = value } = (value ?? {}) as { readonly data?: unknown };
    const bead = beadSchema.safeParse(Array.isArray(data) ? data[0] : data).data;
    if (shown.exitCode !== 0 || bead === undefined) {
      throw externalError('service', `failed to read ${key} with bd: ${firstLine(shown.stderr)}; ${hint}`);
    }
    if (bead.status === 'closed') return undefined;
    if (Date.parse(bead.updated_at) > (endedAt ?? 0)) {
      throw new SwarmError(
        'BAD_INPUT',
        `${key} was modified after its task finished, and is left open; if it is done, ${hint}`,
      );
    }
    const closed = await bd(['close', key, `--reason=completed by raft-manager task ${id}`]);
    if (closed.exitCode !== 0) throw externalError('service', `bd: ${firstLine(closed.stderr)}`);
    return `${id} completed; closed ${key} in beads`;
  };
}

function firstLine(text: string): string {
  return text.trim().split('\n')[0] ?? '';
}
