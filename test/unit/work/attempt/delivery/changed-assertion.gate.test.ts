import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { read, write } from '../../../../support/worktree/repository.ts';
import { WorktreeSwarm } from '../worktree-swarm.ts';

/** A runner that prints TAP. The test NAME compares the file NAME with NAME.golden. */
const verify = `printf x >> "$HOME/runs"; n=0; code=0
for file in *.golden; do
  n=$((n + 1)); name=$(basename $file .golden)
  cmp -s $name $file || { printf 'not '; code=1; }; echo "ok $n - $name"
done; echo 1..$n; exit $code`;

const valued = (name: string, value: string) => ({ [name]: value, [`${name}.golden`]: value });
const files = { ...valued('x', '1'), ...valued('y', '1'), ...valued('z', '1') };

interface Row {
  readonly why: string;
  /** What the agent writes besides a new value of `x` and its test, and what it then removes. */
  readonly writes?: Readonly<Record<string, string>>;
  readonly removes?: string;
  readonly verdicts?: readonly string[];
  /** The kinds of holds in each review. */
  readonly seen?: readonly string[];
  readonly state: string;
  /** All runs of `verify`, with those of the base and the merge. */
  readonly runs?: number;
}

test.each<Row>([
  { why: 'takes no run of its own', state: 'completed', runs: 2 },
  {
    why: 'does not allow a deletion that its reviewer was not told of',
    removes: 'y.golden',
    verdicts: ['approve', 'escalate'],
    seen: ['earlier-tests', 'test-loss,earlier-tests'],
    state: 'parked',
  },
  { why: 'does not allow breaking another test', writes: { y: '2' }, state: 'parked' },
  { why: 'is run and confirmed before a user decides', verdicts: ['escalate'], state: 'parked', runs: 4 },
])('with a reviewer, an outdated test $why', async (row) => {
  const { removes, runs, seen = ['earlier-tests'], state, verdicts = ['approve'], writes } = row;
  const swarm = new WorktreeSwarm({ files, verify, review: { when: 'findings' } });
  const answers = [...verdicts];
  const { a } = await swarm.work({
    a: async ({ consultation, cwd }) => {
      if (consultation) return { structured: { verdict: answers.shift(), summary: 'seen', comments: [] } };
      await expect.poll(() => swarm.log.machine.queues.get('r1')?.verified).toBe(true);
      write(cwd, { ...valued('x', '2'), ...writes });
      if (removes !== undefined) rmSync(join(cwd, removes), { force: true });
      return 'DONE\nTESTS: x is 2 now';
    },
  });
  expect(a?.state).toBe(state);
  expect(a?.evidence?.reviews.map(({ holds }) => holds.map(({ kind }) => kind).join())).toEqual(seen);
  expect(read(join(swarm.repository.folder, 'runs')).length).toEqual(runs ?? expect.any(Number));
});

test('with a reviewer, removing a feature and its test takes one review', async () => {
  const it = (name: string) => `test('${name}', () => require('./${name}.js'));\n`;
  const plan = {
    files: { 'a.js': '', 'b.js': '', 'all.test.js': `const { test } = require('node:test');\n${it('a')}${it('b')}` },
    verify: 'node --test',
  };
  const { a } = await new WorktreeSwarm({ ...plan, review: { when: 'findings' } }).work({
    a: ({ consultation, cwd }) => {
      if (consultation) return { structured: { verdict: 'approve', summary: 'seen', comments: [] } };
      write(cwd, { 'all.test.js': plan.files['all.test.js'].replace(it('b'), '') });
      rmSync(join(cwd, 'b.js'));
      return 'DONE';
    },
  });
  expect(a).toMatchObject({ state: 'completed', evidence: { reviews: [{}], earlierTests: { outcome: 'reviewed' } } });
});
