import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import type { ApiRequest } from '../../support/anthropic-api/request.ts';
import { type Reply, says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { eventually, kill, openProject } from '../../support/process/harness.ts';
import { coordinatorOf, runFolder } from '../../support/process/swarm-view.ts';
import { TestRepository, write } from '../../support/worktree/repository.ts';
import { Gate, taskIn } from './scripted-agents.ts';

const GOAL = 'Add the functions of the shop';
const STOP = 'STOP, wrong file. Use src/steered.js';
const REVIEW_COMMENT = 'the price is 12';
const IDS = ['install', 'stray', 'steered', 'reviewed', 'survivor', 'last'];
const TASKS = IDS.map((id) => ({
  id,
  title: `Add ${id}`,
  prompt: `Add the function ${id}, with a test.`,
  acceptance: [`${id} has a test`],
  dependsOn: id === 'last' ? ['install'] : [],
  files: [`src/${id}.js`],
}));

/** A shell command that writes a function and its test, and runs the test. No rule of the packaged coder allows it. */
function add(id: string, value: string, expected = value, imports = ''): string {
  const check = `import assert from 'node:assert'; import { test } from 'node:test'; import { ${id} } from '../src/${id}.js'; test('${id}', () => assert.equal(${id}(), ${expected}));`;
  return `echo "${imports}export const ${id} = () => ${value};" > src/${id}.js && echo "${check}" > test/${id}.test.js && node --test`;
}

/** An npm project with the tarball of a package that it does not use yet. */
function openShop(): TestRepository {
  const repository = new TestRepository('shop');
  const pad = join(repository.folder, 'pad');
  write(pad, { 'package.json': '{"name":"pad","version":"1.0.0"}', 'index.js': "module.exports = (n) => '0' + n;" });
  write(repository.top, {
    'package.json': '{ "name": "shop", "type": "module", "scripts": { "test": "node --test" } }\n',
    '.gitignore': 'node_modules/\n',
    '.npmrc': 'audit=false\nfund=false\nupdate-notifier=false\n',
    'src/index.js': 'export {};\n',
    'test/index.test.js': "import { test } from 'node:test';\ntest('loads', () => import('../src/index.js'));\n",
  });
  mkdirSync(join(repository.top, 'vendor'));
  execFileSync('npm', ['pack', pad, '--pack-destination', 'vendor'], { cwd: repository.top, stdio: 'pipe' });
  execFileSync('npm', ['install'], { cwd: repository.top, stdio: 'pipe' });
  repository.commit({});
  return repository;
}

/** Plays the planner, the reviewer and the coders. `heard` has the latest conversation of each author. */
function playModel(checkout: string, { begun, killed }: { readonly begun: Gate; readonly killed: Gate }) {
  const heard = new Map<string, string>();
  const commandsOf = (id: string, conversation: string): readonly string[] => {
    if (id === 'install')
      return ['npm install ./vendor/pad-1.0.0.tgz', add(id, 'pad(7)', "'07'", "import pad from 'pad'; ")];
    if (id === 'stray') return [`echo stray > ${checkout}/stray.txt`, add(id, '1')];
    if (id === 'reviewed') return [add(id, '13')];
    if (id !== 'steered') return [add(id, '1')];
    const wrong = 'touch src/wrong.js && tail -f /dev/null';
    return conversation.includes(STOP) ? ['rm src/wrong.js', add(id, '1')] : [wrong];
  };
  const code = async (id: string, conversation: string): Promise<Reply> => {
    heard.set(id, conversation);
    if (id === 'survivor') {
      begun.open();
      await killed.isOpen;
    }
    const command = commandsOf(id, conversation).find((one) => !conversation.includes(JSON.stringify(one)));
    if (command !== undefined) return wants(use('Bash', { command }));
    return says(`The function ${id} is ready.\nDONE\nCOMMIT: Add ${id}`);
  };
  const secondPass = (id: string, conversation: string): Reply => {
    const commands = ['git show --stat', ...(conversation.includes(REVIEW_COMMENT) ? [add(id, '12')] : [])];
    const command = commands.find((one) => !conversation.includes(JSON.stringify(one)));
    return command === undefined ? says('It works.\nDONE') : wants(use('Bash', { command }));
  };
  const answer = async ({ body }: ApiRequest): Promise<Reply> => {
    const conversation = JSON.stringify(body.messages);
    const id = taskIn(conversation);
    if (id !== undefined) return (JSON.stringify(body).includes('# Second pass') ? secondPass : code)(id, conversation);
    const schema = JSON.stringify(body.tools?.find(({ name }) => name === 'StructuredOutput') ?? '');
    if (schema.includes('"tasks"')) return wants(use('StructuredOutput', { tasks: TASKS }));
    if (!schema.includes('"verdict"')) return says('fine');
    const comments = conversation.includes('+export const reviewed = () => 13;')
      ? [{ file: 'src/reviewed.js', line: 1, text: REVIEW_COMMENT }]
      : [];
    const verdict = comments.length === 0 ? 'approve' : 'request-changes';
    return wants(use('StructuredOutput', { verdict, summary: 'I have read it.', comments }));
  };
  return { answer, heard };
}

test('a goal becomes six clean commits on main, with a sandbox, a message, a review and a failover', async () => {
  const repository = openShop();
  const { git, place, top } = repository;
  const base = git('rev-parse', 'HEAD');
  const gates = { begun: new Gate(), killed: new Gate() };
  const { answer, heard } = playModel(top, gates);
  const api = await startClaudeApi(Array(200).fill(answer), () => undefined);
  const project = openProject({
    PATH: `${dirname(process.env.CLAUDE_CLIENT ?? '')}:${process.env.PATH}`,
    ANTHROPIC_BASE_URL: api.url,
    CLAUDE_CODE_OAUTH_TOKEN: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    DISABLE_AUTOUPDATER: '1',
    DISABLE_TELEMETRY: '1',
  });
  const run = project.start(['plan', GOAL, '--review', '--run', '--yes', '--json', '--keep'], { cwd: top });

  await eventually(
    () => `the agent to start on the wrong file; ${run.stderr()}`,
    () =>
      existsSync(place.root) &&
      readdirSync(place.root).some((id) => existsSync(join(place.root, id, 'steered/src/wrong.js'))),
  );
  const told = await project.run(['task', 'tell', 'steered', STOP, '--interrupt'], { cwd: top });
  expect(told).toMatchObject({ exitCode: 0 });
  await eventually('the message to reach the model', () => heard.get('steered')?.includes(STOP));

  await gates.begun.isOpen;
  kill((await coordinatorOf(await runFolder(project))).pid, 'SIGKILL');
  gates.killed.open();

  const { exitCode, stderr, stdout } = await run.ended;
  expect(exitCode, `${stderr}${stdout}`).toBe(0);
  const tasks = Object.fromEntries((JSON.parse(stdout) as { tasks: TaskJson[] }).tasks.map((task) => [task.id, task]));
  expect(tasks.steered?.messages).toMatchObject([{ text: STOP, deliveredAt: expect.any(Number) }]);
  expect(tasks.reviewed?.evidence?.reviews.map(({ verdict }) => verdict)).toEqual(['request-changes', 'approve']);
  expect(IDS.map((id) => tasks[id]?.secondPass?.state)).toEqual(IDS.map(() => 'done'));
  // In the words of bash, or of zsh.
  expect(heard.get('stray')).toMatch(/stray\.txt: Read-only file system|read-only file system: \S+stray\.txt/);
  expect(heard.get('last')).toContain(GOAL);
  expect(heard.get('last')).toContain('The function install is ready.');

  expect(git('log', '--format=%s', `${base}..main`).split('\n').toSorted()).toEqual(
    IDS.map((id) => `Add ${id}`).sort(),
  );
  const added = IDS.flatMap((id) => [`src/${id}.js`, `test/${id}.test.js`]);
  const changed = git('log', '--format=', '--name-only', `${base}..main`).split('\n');
  expect(changed.toSorted()).toEqual([...added, 'package-lock.json', 'package.json'].sort());
  expect(git('show', 'main:src/reviewed.js')).toContain('=> 12;');
  expect(git('status', '--porcelain')).toBe('?? plan.yaml');
  expect(readFileSync(join(top, 'plan.yaml'), 'utf8')).toMatch(/^setup: npm ci\b[\s\S]*^verify: npm test$/m);
  // A lock file that a sandbox has left behind would make this fail.
  git('config', 'shop.open', 'true');
  expect(execFileSync('sh', ['-c', 'npm ci && npm test'], { cwd: top, encoding: 'utf8' })).toContain('pass 7');
});
