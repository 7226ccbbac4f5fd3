import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { discardDraft, draftProjectFile, hasOnlyDetectedKeys, readDraft } from '#runs/init/draft.ts';
import { tryAndAllow } from '#runs/init/trial.ts';
import { PlanningBench } from '../../../support/runs/planning.ts';
import { read, write } from '../../../support/worktree/repository.ts';

const FILES = { Makefile: 'test:\n\ttrue\n', 'web/index.html': '' };
const { signal } = new AbortController();
const step = (command: string) => ({ command, source: 'ci.yml' });
const PROPOSAL = { setup: step('make deps'), verify: step('! grep "a: #b" x'), envFrom: [], notes: ['Needs Redis.'] };

test('a proposal is saved at the top and not allowed, with given commands and the variables that are set', async () => {
  const bench = new PlanningBench(FILES);
  const { top } = bench.repository;
  const context = bench.context({ cwd: join(top, 'web'), environment: { ...process.env, SHOP_DB: 'secret' } });
  const request = bench.request([{ ...PROPOSAL, envFrom: ['SHOP_DB', 'SHOP_UNSET'] }]);
  const draft = await draftProjectFile({ ...request, setup: 'true', signal }, context);
  expect(await readDraft(draft)).toMatchObject({
    trust: 'unknown',
    keys: { setup: 'true', verify: PROPOSAL.verify.command, envFrom: ['SHOP_DB'] },
  });
  expect(read(join(top, 'raft-manager.yaml'))).toMatch(/# Source: .*ci\.yml.*# Note: Needs Redis.*SHOP_UNSET/s);
  expect(bench.read('prompt-1')).toContain('"make test"');
  expect(bench.read('prompt-1')?.match(/chosen the known "\w+"|one goal into tasks/g)).toEqual([
    'chosen the known "setup"',
  ]);
});

test('a proposal that takes modules from the shared repository of Maven leaves the detected verify', async () => {
  const bench = new PlanningBench(FILES);
  const request = bench.request([{ ...PROPOSAL, verify: step('mvn test -pl app') }]);
  const draft = await draftProjectFile({ ...request, signal }, bench.context());
  expect((await readDraft(draft)).keys.verify).toBe('make test');
  expect(draft.notes.at(-1)).toContain('"mvn test -pl app -am"');
});

test.each([
  { why: 'hides a command', answer: { ...PROPOSAL, verify: step('false\rtrue') }, error: 'visible characters' },
  { why: 'sets another key', answer: { ...PROPOSAL, sandbox: 'off' }, error: 'sandbox' },
  { why: 'answers in prose', answer: 'No idea.', error: 'no JSON object' },
])('a planner that $why is corrected, and then leaves the detected commands', async ({ answer, error }) => {
  const bench = new PlanningBench(FILES);
  const draft = await draftProjectFile({ ...bench.request([answer]), signal }, bench.context());
  expect((await readDraft(draft)).keys.verify).toBe('make test');
  expect(bench.read('prompt-2')).toMatch(new RegExp(`errors: .*${error}`));
  expect(bench.warnings).toEqual([expect.stringContaining('using only detection')]);
});

test.each([
  { text: 'verify: make test', trust: 'unknown', isAccepted: true },
  { text: 'verify: make test', trust: 'denied', isAccepted: false },
  { text: 'verify: make other', trust: 'unknown', isAccepted: false },
  { text: 'verify: make test\nenv: {A: b}', trust: 'unknown', isAccepted: false },
] as const)('yes accepts $text ($trust): $isAccepted', async ({ isAccepted, text, trust }) => {
  const bench = new PlanningBench({ ...FILES, 'raft-manager.yaml': text });
  const file = await readDraft(await draftProjectFile({ ...bench.request([PROPOSAL]), signal }, bench.context()));
  expect(await hasOnlyDetectedKeys({ ...file, trust }, bench.context())).toBe(isAccepted);
});

test('an existing file is neither overwritten nor discarded', async () => {
  const bench = new PlanningBench({ 'raft-manager.yaml': 'verfy: mine' });
  const request = { ...bench.request([PROPOSAL]), signal };
  await expect(draftProjectFile({ ...request, verify: 'true' }, bench.context())).rejects.toThrow('already exists');
  const draft = await draftProjectFile(request, bench.context());
  discardDraft(draft);
  expect([read(draft.path), bench.read('prompt-1')]).toEqual(['verfy: mine', undefined]);
});

test.each([
  { why: 'without a commit', files: undefined, error: /commit/ },
  { why: 'after an interrupt', files: FILES, error: /abort/ },
])('nothing is written $why', async ({ error, files }) => {
  const bench = new PlanningBench(files);
  const controller = new AbortController();
  const request = { ...bench.request([PROPOSAL]), signal: controller.signal, onEvent: () => controller.abort() };
  await expect(draftProjectFile(request, bench.context())).rejects.toThrow(error);
  expect(existsSync(join(bench.repository.top, 'raft-manager.yaml'))).toBe(false);
});

test.each([
  {
    why: 'setup and envFrom apply',
    text: 'setup: touch built\nverify: test -f built -a -n "$SHOP_DB"\nenvFrom: [SHOP_DB]',
  },
  { why: 'untracked files are missing', text: 'verify: test -f raft-manager.yaml', reason: 'failed' },
  { why: 'a withheld variable is named', text: 'verify: set -u; echo $SHOP_DB', reason: 'envFrom: [SHOP_DB]' },
  { why: 'no verify is no pass', text: 'agents: 2', reason: 'no `verify`' },
])('a trial allows only a passing file, and leaves nothing: $why', async ({ reason, text }) => {
  const bench = new PlanningBench(FILES);
  write(bench.repository.top, { 'raft-manager.yaml': text });
  const context = bench.context({ environment: { ...process.env, SHOP_DB: 'secret' } });
  const before = bench.state();
  const draft = await draftProjectFile({ ...bench.request([PROPOSAL]), signal }, context);
  const trial = await tryAndAllow(await readDraft(draft), { signal, onPhase: () => undefined }, context);
  expect(trial).toMatchObject(reason === undefined ? { kind: 'passed' } : { reason: expect.stringContaining(reason) });
  expect((await readDraft(draft)).trust).toBe(reason === undefined ? 'allowed' : 'unknown');
  expect(bench.state()).toEqual(before);
});

test('every trial runs setup, although its inputs are unchanged', async () => {
  const bench = new PlanningBench({ ...FILES, '.gitignore': 'built' });
  const { folder, top } = bench.repository;
  const text = `setup: mkdir "${folder}/once" && touch built\nsetupInputs: [Makefile]\nverify: test -f built`;
  write(top, { 'raft-manager.yaml': text });
  const file = await readDraft(await draftProjectFile({ ...bench.request([PROPOSAL]), signal }, bench.context()));
  const trial = () => tryAndAllow(file, { signal, onPhase: () => undefined }, bench.context());
  expect([await trial(), await trial()]).toMatchObject([{ kind: 'passed' }, { kind: 'failed' }]);
});

test('a detected command that fails is replaced with one that passes, but one that the user gave is not', async () => {
  const scripts = { build: 'touch built', test: 'test -e built' };
  const bench = new PlanningBench({ 'package.json': JSON.stringify({ scripts }), '.gitignore': 'built\n' });
  const outcomes: unknown[] = [];
  for (const request of [{ verify: 'npm test' }, {}]) {
    const draft = await draftProjectFile({ ...request, yes: true, signal }, bench.context());
    const options = { choices: draft.choices, onPhase: () => undefined, signal };
    const { kind } = await tryAndAllow(await readDraft(draft), options, bench.context());
    const { keys, trust } = await readDraft(draft);
    outcomes.push([kind, keys.verify, trust]);
    discardDraft(draft);
  }
  expect(outcomes).toEqual([
    ['failed', 'npm test', 'unknown'],
    ['passed', 'npm run build && npm test', 'allowed'],
  ]);
});
