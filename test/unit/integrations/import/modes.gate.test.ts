import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { messageOf } from '#base/errors/errors.ts';
import { MAX_CHECKLIST_BYTES } from '#base/limits/imports.ts';
import { MAX_WORK_CHARS } from '#base/limits/tasks.ts';
import { applyImport } from '#integrations/import/apply.ts';
import { planImport } from '#integrations/import/plan.ts';
import { emptySource } from '#integrations/import/source.ts';
import { beadsSource, markdownSource } from '#integrations/import/sources.ts';
import { exitCodeOf } from '#surfaces/cli/exit.ts';
import { importBeads, importMarkdown } from '#surfaces/cli/import-tasks.ts';
import { summaryLines } from '#surfaces/cli/view/import.ts';
import { machineClient } from './machine-client.ts';

function enterFolder(): string {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'import-modes-')));
  const here = process.cwd();
  process.chdir(folder);
  vi.stubEnv('RAFT_MANAGER_DIR', join(folder, 'state'));
  vi.stubEnv('XDG_STATE_HOME', join(folder, 'user'));
  onTestFinished(() => {
    process.chdir(here);
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  return folder;
}

/** The exit code, and the error or else the lines about skipped items. */
async function outcomeOf(action: () => Promise<void>): Promise<string> {
  const output = { stdout: '', stderr: '' };
  const spies = (['stdout', 'stderr'] as const).map((name) =>
    vi.spyOn(process[name], 'write').mockImplementation((text) => {
      output[name] += text;
      return true;
    }),
  );
  try {
    await action();
  } catch (error) {
    return `${exitCodeOf(error)} ${messageOf(error)}`;
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
  const leftOut: readonly Record<string, string>[] = output.stdout.startsWith('{')
    ? JSON.parse(output.stdout).leftOut
    : [];
  const skipped = `${output.stdout}${output.stderr}`.match(/(?<=^skipped: ).*/gm) ?? [];
  return `0 ${[...skipped, ...leftOut.map(({ line, source, why }) => `${source} (line ${line}) ${why}`)].join('\n')}`;
}

const MODES = [
  { print: true },
  { print: true, dryRun: true },
  { dryRun: true },
  { dryRun: true, json: true },
  { to: 'plan.yaml', dryRun: true },
  { to: 'plan.yaml' },
  { to: 'other.yaml', json: true },
] as const;

const bead = (id: string, blockers: readonly string[] = [], fields: object = {}): string => {
  const dependencies = blockers.map((blocker) => ({ depends_on_id: blocker, type: 'blocks' }));
  return `${JSON.stringify({ id, title: id, status: 'open', dependencies, ...fields })}\n`;
};
const ids = (prefix: string, length: number) => Array.from({ length }, (_, at) => `${prefix}-${at}`);
const beads = (names: readonly string[]) => names.map((id) => bead(id)).join('');

test.each([
  {
    why: 'items that depend on a skipped one',
    file: 'a.jsonl',
    text: bead('a', [], { status: 'in_progress' }) + bead('b', ['a']) + bead('c', ['b']) + bead('d'),
    outcome:
      /^0 beads#a \(line 1\) is in progress.*\nbeads#b \(line 2\) depends on a, .*\nbeads#c \(line 3\) depends on b, /,
  },
  {
    why: 'a cycle among skipped items',
    file: 'a.jsonl',
    text: bead('a', [], { status: 'blocked' }) + bead('b', ['a', 'c']) + bead('c', ['b']),
    outcome: /^0 beads#a .*\nbeads#b .*\nbeads#c /,
  },
  {
    why: 'a cycle',
    file: 'a.md',
    text: '# A\r\r- [ ] T001 A (depends on T002)\r- [ ] T002 B (depends on T001)\r',
    outcome: /^2 a\.md:3:1: dependency cycle: T001 → T002 \(line 4\) → T001; /,
  },
  {
    why: 'two cycles',
    file: 'a.jsonl',
    text: bead('a', ['c']) + bead('b', ['c']) + bead('c', ['b']) + bead('d', ['e']) + bead('e', ['d']),
    outcome: /^2 a\.jsonl:2:1: dependency cycle: b → c .*\na\.jsonl:4:1: dependency cycle: d → e /,
  },
  {
    why: 'too long a prompt',
    file: 'a.jsonl',
    text: bead('a') + bead('b', [], { description: 'x'.repeat(MAX_WORK_CHARS) }),
    outcome: /^2 a\.jsonl:2:1: `b` has \d+ characters, more than the limit of 262144; /,
  },
  { why: 'too long an id', file: 'a.jsonl', text: bead('a'.repeat(500)), outcome: /^2 a\.jsonl:1:\d+: / },
  {
    why: 'too many items',
    file: 'a.jsonl',
    text: beads(ids('a', 2_001)),
    outcome: /^2 a\.jsonl:\d+:1: 2001 open \w+ exceed the limit of 2000; /,
  },
])('all modes have the same outcome for $why', async ({ file, outcome, text }) => {
  const cwd = enterFolder();
  writeFileSync(file, text);
  const [importFile, open] = file.endsWith('.md') ? [importMarkdown, markdownSource] : [importBeads, beadsSource];
  const { client, log } = machineClient();
  const inSwarm = await outcomeOf(async () => {
    const parsed = await open({ cwd, file }).read(() => []);
    const plan = await applyImport(client, parsed);
    process.stdout.write(summaryLines({ target: 'swarm', parsed, plan, warnings: [] }).join('\n'));
  });
  expect(inSwarm).toMatch(outcome);
  for (const mode of MODES) {
    expect(await outcomeOf(() => importFile(file, { ...mode, timeout: 1_000 })), JSON.stringify(mode)).toBe(inSwarm);
  }
  expect(existsSync('plan.yaml')).toBe(log.machine.tasks.size > 0);
});

test.each([
  { first: 2_001, second: 0, error: /^list:2001:1: 2001 open items exceed the limit of 2000; / },
  { first: 1_001, second: 1, error: /^list:1002:1: `b-0` has more than 1000 dependencies; / },
  { first: 250, second: 201, error: /^list:251:1: the items have 50250 dependencies in total, more than the limit / },
])('planning rejects a phase of $first items followed by one of $second', ({ error, first, second }) => {
  const phase = ids('a', first);
  const items = [...phase, ...ids('b', second)].map((key, at) => {
    const after = at < first ? [] : phase;
    return { key, taskId: key, title: key, prompt: key, priority: 'normal' as const, after, line: at + 1 };
  });
  expect(() => planImport({ ...emptySource('list'), items }, [], new Map())).toThrow(error);
});

test('a task file that "run" would reject for its size is not written', async () => {
  enterFolder();
  const description = 'x'.repeat(MAX_WORK_CHARS / 2);
  writeFileSync(
    'a.jsonl',
    ids('a', 33).reduce((text, id) => text + bead(id, [], { description }), ''),
  );
  await expect(importBeads('a.jsonl', { to: 'plan.yaml', timeout: 1_000 })).rejects.toThrow(
    'a.jsonl: the task file would exceed the limit of 4 MiB',
  );
});

test('a task file is written although the state directory cannot be used', async () => {
  enterFolder();
  writeFileSync('state', '');
  writeFileSync('a.md', '- [ ] One\n');
  expect(await outcomeOf(() => importMarkdown('a.md', { dryRun: true, timeout: 1_000 }))).toMatch(/^[1-9].*state/);
  expect(await outcomeOf(() => importMarkdown('a.md', { to: 'plan.yaml', timeout: 1_000 }))).toBe('0 ');
  expect(existsSync('plan.yaml')).toBe(true);
});

test('reading stops at the size limit, for a file, a device and an endless stream', async () => {
  const cwd = enterFolder();
  writeFileSync('a.md', '');
  truncateSync('a.md', MAX_CHECKLIST_BYTES + 1);
  for (const file of ['a.md', '/dev/zero']) {
    await expect(markdownSource({ cwd, file }).read(() => [])).rejects.toThrow(
      `${file}: file exceeds the limit of 8 MiB`,
    );
  }
  const chunk = Buffer.alloc(2 ** 20);
  const input: Readable = new Readable({ read: () => input.push(chunk) });
  await expect(beadsSource({ cwd, file: '-', input }).read(() => [])).rejects.toThrow('exceeds the limit of 64 MiB');
});

test('a task file in UTF-16 keeps its encoding when an import adds to it', async () => {
  enterFolder();
  writeFileSync('a.md', '- [ ] Café\n');
  writeFileSync('plan.yaml', '\uFEFFtasks:\n  - id: a\n    run: make\n', 'utf16le');
  expect(await outcomeOf(() => importMarkdown('a.md', { to: 'plan.yaml', timeout: 1_000 }))).toBe('0 ');
  expect(readFileSync('plan.yaml', 'utf16le')).toMatch(/^\uFEFFtasks:.*make.*Café/s);
});
