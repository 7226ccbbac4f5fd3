import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { ReviewSpec } from '#domain/task/evidence.ts';
import { write } from '../../../../support/worktree/repository.ts';
import { WorktreeSwarm } from '../worktree-swarm.ts';

/** The test NAME compares the file NAME with NAME.golden. */
const verify = `n=0; code=0
for file in *.golden; do
  n=$((n + 1)); name=$(basename $file .golden)
  cmp -s $name $file || { printf 'not '; code=1; }; echo "ok $n - $name"
done; echo 1..$n; exit $code`;

const files = { x: '1', 'x.golden': '1', y: '1', 'y.golden': '1', 'NEWS.md': 'old\n' };
const APPROVAL = { structured: { verdict: 'approve', summary: 'seen', comments: [] } };

const until = (isSo: () => boolean) => expect.poll(isSo).toBe(true);

interface Row {
  readonly why: string;
  readonly review?: ReviewSpec;
  /** What the resolution writes besides the document. */
  readonly writes?: Readonly<Record<string, string>>;
  /** Whether the work also deletes a test that would pass. */
  readonly losesTest?: true;
  /** Whether a user sends a message during the resolution. */
  readonly isTold?: true;
  readonly reviews: number;
  readonly isKept?: true;
}

test.each<Row>([
  { why: 'keeps the acceptance', reviews: 1, isKept: true },
  { why: 'keeps an accepted loss of tests', losesTest: true, reviews: 2, isKept: true },
  { why: 'that changes code repeats the review', writes: { code: 'new' }, reviews: 2 },
  { why: 'with a message repeats the review', isTold: true, reviews: 2 },
  { why: 'repeats a full review', review: {}, reviews: 2 },
])('the resolution of a document $why', async ({ review = { when: 'findings' }, ...row }) => {
  const swarm = new WorktreeSwarm({ files, verify, agents: 2, review });
  const lastReview = row.losesTest ? 2 : 1;
  let reviews = 0;
  const { a } = await swarm.work({
    a: async ({ consultation, cwd }, round) => {
      if (consultation) {
        reviews += 1;
        if (reviews === lastReview) await until(() => swarm.log.task('b').phase.state === 'completed');
        return APPROVAL;
      }
      if (round === 1) write(cwd, { x: '2', 'x.golden': '2', 'NEWS.md': 'a\n' });
      else write(cwd, { 'NEWS.md': 'a and b\n', ...row.writes });
      if (row.losesTest) rmSync(join(cwd, 'y.golden'), { force: true });
      if (row.isTold && round === 3) await swarm.execute({ kind: 'comment', taskId: 'a', by: 'me', text: 'Hm.' });
      return 'DONE\nTESTS: x is 2 now';
    },
    b: async ({ consultation, cwd }) => {
      if (consultation) return APPROVAL;
      await until(() => reviews === lastReview);
      write(cwd, { 'NEWS.md': 'b\n', other: 'code' });
      return 'DONE';
    },
  });
  expect([a?.state, a?.evidence?.earlierTests?.outcome]).toEqual(['completed', 'reviewed']);
  expect(swarm.repository.git('show', 'raft/r1/result:NEWS.md')).toBe('a and b');
  expect(reviews).toBe(row.reviews);
  expect(a?.notes.filter(({ text }) => /acceptance .* stays/.test(text))).toHaveLength(row.isKept ? 1 : 0);
});
