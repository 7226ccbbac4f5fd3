/** What each role is told during one small plan. After changing a prompt, build, run this file with `-u`, and read the diff. */
import { readFileSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { openProject } from '../../support/process/harness.ts';
import { TestRepository, write } from '../../support/worktree/repository.ts';

const PLAN = {
  title: 'Greeting',
  criteria: [{ id: 'greets', text: 'The command greets the user by name.', coveredBy: ['cli'] }],
  assumptions: ['The greeting is in English.'],
  tasks: [{ id: 'cli', title: 'Greet by name', prompt: 'Do the whole goal in cli.sh.', files: ['cli.sh'] }],
};
const MET = [{ id: 'greets', status: 'met', evidence: 'It printed "hello Ada".' }];
const DEFECT = { summary: 'A surname is lost', evidence: 'sh cli.sh Ada King', kind: 'defect' };
const CORNER = { summary: 'A backslash is lost', evidence: 'Tried with dash', kind: 'older-fault', severity: 'low' };
const COMMENT = { file: 'cli.sh', line: 1, text: 'The name is not printed.' };
const APPROVAL = { verdict: 'approve', summary: 'It does what was asked.', comments: [] };
const REPAIR = { id: 'surname', title: 'Keep the surname', prompt: 'Print all arguments, to repair check#1.' };

const repaired = (id: string) => [{ id, state: 'repaired' }];
const coding = (script: string) => ({ files: { 'cli.sh': `${script}\n` }, answer: 'I have changed cli.sh.\n\nDONE' });

/** The calls of the run in their order, by the name of their snapshot. */
const TURNS = {
  planner: { answer: PLAN },
  coder: coding('echo hello you'),
  reviewer: { answer: { verdict: 'request-changes', summary: 'It has no name.', comments: [COMMENT] } },
  'coder-after-review': coding('echo "hello $1"'),
  'reviewer-second-round': {
    answer: { ...APPROVAL, answers: repaired('cli#1'), concerns: ['The script has no usage text.'] },
  },
  tester: { answer: { criteria: MET, findings: [DEFECT, CORNER] } },
  'repair-planner': { answer: { summary: 'Only the first argument is used.', tasks: [REPAIR] } },
  'repair-coder': coding('echo "hello $*"'),
  'repair-reviewer': { answer: APPROVAL },
  'tester-after-repair': { answer: { criteria: MET, answers: repaired('check#1') } },
};

function render({ flags, message }): string {
  const flag = (name: string) => flags.find((one) => one.startsWith(`--${name}=`))?.slice(name.length + 3);
  const schema = flag('json-schema');
  const parts = {
    'system prompt': flag('append-system-prompt'),
    tools: flag('tools'),
    message,
    'schema of the answer': schema && JSON.stringify(JSON.parse(schema), undefined, 1),
  };
  return Object.entries(parts)
    .flatMap(([name, text]) => (text === undefined ? [] : `======== ${name}\n${text}\n`))
    .join('\n');
}

/** Replaces what differs between runs and machines. */
function normalize(text: string): string {
  return text
    .replaceAll(new RegExp(`${process.env.TMPDIR}/[^\\s"\`,]*[\\w]`, 'g'), '<path>')
    .replaceAll(/plan-\d{4}-\d{4}-\d{6}/g, '<run>')
    .replaceAll(/\b[0-9a-f]{8}[0-9a-f-]*\b/g, '<id>');
}

/** A project whose client plays `turns`, and the comparison of its requests with their snapshots. */
function withClient(turns: object) {
  const client = openProject().folder;
  write(client, { 'turns.json': JSON.stringify(Object.values(turns)), 'requests.jsonl': '' });
  symlinkSync(resolve('test/support/executors/recording-claude.js'), join(client, 'claude'));
  const project = openProject({ RAFT_MANAGER_CLAUDE: join(client, 'claude') });
  const expectSnapshots = async ({ exitCode, stderr, stdout }) => {
    expect(exitCode, stdout + stderr).toBe(0);
    const requests = readFileSync(join(client, 'requests.jsonl'), 'utf8').trim().split('\n');
    expect(requests, stdout + stderr).toHaveLength(Object.keys(turns).length);
    for (const [at, name] of Object.keys(turns).entries()) {
      await expect.soft(normalize(render(JSON.parse(requests[at])))).toMatchFileSnapshot(`prompts/${name}.txt`);
    }
  };
  return { expectSnapshots, project };
}

test('each role gets the request of its snapshot', async () => {
  // Without a sandbox, the packaged tester may run no commands, and is not called.
  const tester = readFileSync('agents/tester.md', 'utf8').replace(/Bash\(.*/, 'Bash(sh cli.sh *)');
  const { top } = TestRepository.withFiles({
    'cli.sh': 'echo hello\n',
    '.claude/agents/tester.md': tester,
    'raft-manager.yaml': 'tester: {agent: tester}\n',
  });
  const { expectSnapshots, project } = withClient(TURNS);
  const options = ['--executor', 'claude-code', '--agents', '1', '--verify', 'sh cli.sh', '--review', '--run', '--yes'];
  await project.start(['trust', 'raft-manager.yaml'], { cwd: top }).ended;

  const planning = project.start(['plan', 'Make cli.sh greet the user by name', '--sandbox', 'off', ...options], {
    cwd: top,
  });

  await expectSnapshots(await planning.ended);
});

test('the division of a backlog gets the request of its snapshot', async () => {
  const { top } = TestRepository.withFiles({ 'cli.sh': 'echo hello\n' });
  const commits = [
    { message: 'Greet by name', items: ['item-1'], lines: '1-2' },
    { message: 'Say goodbye', items: ['item-2'], lines: '3' },
  ];
  const { expectSnapshots, project } = withClient({
    'coder-of-items': coding('echo "hello $1"\necho goodbye'),
    divider: { answer: { commits } },
  });
  const criteria = commits.map(({ items, message }) => ({
    id: items[0],
    text: message,
    item: true,
    coveredBy: ['cli'],
  }));
  const keys = { goal: '1. Greet by name\n2. Say goodbye', criteria, planner: false, tester: false };
  const tasks = [{ id: 'cli', prompt: 'Do both items.' }];
  const plan = project.write('plan.json', JSON.stringify({ ...keys, workspace: 'worktree', history: 'items', tasks }));

  await expectSnapshots(await project.run(['run', plan, '--executor', 'claude-code', '--agents', '1'], { cwd: top }));
});

test('the second pass gets the request of its snapshot', async () => {
  const { top } = TestRepository.withFiles({ 'cli.sh': 'echo hello\n' });
  const answer =
    'It greets by name.\nCONCERN: [defect, low] A surname may be lost.\nTESTS: One expected no name.\nDONE';
  const { expectSnapshots, project } = withClient({
    author: { ...coding('echo "hello $1"'), answer },
    'second-pass': coding('echo "hello $*"'),
  });
  const tasks = [{ id: 'cli', prompt: 'Greet the user by name.' }];
  const plan = project.write(
    'plan.json',
    JSON.stringify({ workspace: 'worktree', verify: 'sh cli.sh', secondPass: true, tasks }),
  );

  await expectSnapshots(await project.run(['run', plan, '--executor', 'claude-code', '--agents', '1'], { cwd: top }));
});
