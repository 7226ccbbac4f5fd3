import { describe, expect, test } from 'vitest';
import { lackingVariable, takenVariables } from '#definitions/hooks/environment.ts';
import { checkVariables, parseTaskFile } from '#definitions/task-file/task-file.ts';
import { decodeEnvelope, encodeEnvelope } from '#domain/commands/codec.ts';
import { isKnownAt, LATEST_LEVEL } from '#domain/commands/level.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { secretWarning } from '#views/secrets.ts';
import { eventually, openProject } from '../../support/process/harness.ts';

const SECRET = 'k7Xq-not-in-the-log-92';

describe('a variable that a task takes from the machine that does it', () => {
  test('reaches the task, and only its name is in what the swarm keeps and shows', async () => {
    const project = openProject({ SHOP_TOKEN: SECRET });
    await project.run(['up', '--agents', '1']);
    const add = ['task', 'add', 'use', '--run', 'printf %s "$SHOP_TOKEN" >seen.txt', '--env-from', 'SHOP_TOKEN'];
    expect(await project.run(add)).toMatchObject({ exitCode: 0, stderr: '' });
    expect(await eventually('the task to be done', () => project.read('seen.txt') || undefined)).toBe(SECRET);
    const shown = await Promise.all([
      project.run(['log']),
      project.run(['log', '--json']),
      project.run(['task', 'show', 'use', '--json']),
    ]);
    await project.run(['backup', 'backup.bin']);
    const text = [...shown.map((ended) => ended.stdout), project.read('backup.bin')].join('\n');
    expect(text).toContain('"envFrom":["SHOP_TOKEN"]');
    expect(text).not.toContain(SECRET);

    // The log may be published by a process that does not have the variable.
    await project.run([
      'task',
      'add',
      'tell',
      '--run',
      'echo "no $SHOP_TOKEN"; exit 1',
      '--env-from',
      'SHOP_TOKEN',
      '--retries',
      '0',
    ]);
    await project.run(['task', 'watch', 'tell']);
    const told = await project.run(['task', 'show', 'tell', '--json']);
    expect(JSON.parse(told.stdout)).toMatchObject({ output: expect.stringContaining('no ***') });

    // What a member lacks is told, and no other one is there that could have it.
    await project.run(['task', 'add', 'lack', '--run', 'true', '--env-from', 'NOT_HERE', '--retries', '0']);
    const watched = await project.run(['task', 'watch', 'lack']);
    expect(watched.exitCode).toBe(1);
    const { stdout } = await project.run(['task', 'show', 'lack', '--json']);
    expect(JSON.parse(stdout)).toMatchObject({
      code: 'MISSING_VARIABLE',
      reason: expect.stringMatching(/NOT_HERE is not set in the environment that started the swarm/),
    });
    await project.run(['down']);
  });

  test.each([
    { why: 'what is there', env: { A: '1' }, names: ['A'], lacks: /^nothing$/ },
    { why: 'an empty one', env: { A: '' }, names: ['A'], lacks: /^nothing$/ },
    { why: 'none that is missing', env: {}, names: ['A'], lacks: /A is not set/ },
    {
      why: 'no key of the model',
      env: { ANTHROPIC_API_KEY: 'k' },
      names: ['ANTHROPIC_API_KEY'],
      lacks: /is not passed to tasks/,
    },
    {
      why: 'no login of Claude Code',
      env: { CLAUDE_CODE_OAUTH_TOKEN: 'k' },
      names: ['CLAUDE_CODE_OAUTH_TOKEN'],
      lacks: /is not passed to tasks/,
    },
    {
      why: 'no secret of the swarm',
      env: { RAFT_MANAGER_TOKEN: 'k' },
      names: ['RAFT_MANAGER_TOKEN'],
      lacks: /is not passed to tasks/,
    },
    {
      why: 'a key that a person has named',
      env: { ANTHROPIC_API_KEY: 'k', RAFT_MANAGER_ENV_FROM: 'A, ANTHROPIC_API_KEY' },
      names: ['ANTHROPIC_API_KEY'],
      lacks: /^nothing$/,
    },
    {
      why: 'nothing but what a person has named',
      env: { A: '1', B: '2', RAFT_MANAGER_ENV_FROM: 'A' },
      names: ['A', 'B'],
      lacks: /B is not listed in RAFT_MANAGER_ENV_FROM.*RAFT_MANAGER_ENV_FROM=A,B/,
    },
    {
      why: 'nothing where a person has named none',
      env: { A: '1', RAFT_MANAGER_ENV_FROM: '' },
      names: ['A'],
      lacks: /A is not listed in/,
    },
    {
      why: 'nothing that changes what runs',
      env: { LD_PRELOAD: 'x' },
      names: ['LD_PRELOAD'],
      lacks: /cannot be passed to a task/,
    },
  ])('may be $why', ({ env, names, lacks }) => {
    expect(lackingVariable(env, names) ?? 'nothing').toMatch(lacks);
  });

  test('has the value that it has there', () => {
    expect(takenVariables({ A: '1', B: '', C: '3' }, ['A', 'B'])).toEqual({ A: '1', B: '' });
  });

  test('is no command to members that do not know it yet', () => {
    const task = { id: 'a', run: 'true', envFrom: ['A'] };
    const body = parseCommand({ kind: 'submit', key: 'k', tasks: [task] });
    const envelope = decodeEnvelope(encodeEnvelope({ at: 1, body }));
    expect(envelope?.body).toEqual(body);
    expect([4, 5].map((level) => isKnownAt(level, { at: 1, body }))).toEqual([false, true]);
    expect(LATEST_LEVEL).toBeGreaterThanOrEqual(5);
  });
});

describe('a task file', () => {
  const problemsOf = (lines: string, environment = {}): string => {
    try {
      const file = parseTaskFile('t.yaml', `tasks:\n  - id: a\n    run: "true"\n${lines}`);
      checkVariables(file, environment);
      return JSON.stringify(file.tasks[0]?.envFrom);
    } catch (error) {
      return error instanceof Error ? error.message : '';
    }
  };

  test.each([
    { why: 'names variables', lines: '    envFrom: [A, B]', told: /^\["A","B"\]$/ },
    {
      why: 'names one that is missing',
      lines: '    envFrom: [C]',
      told: /^t\.yaml:2:9: task `a`: C is not set/,
    },
    {
      why: 'gives and takes the same',
      lines: '    env: { A: x }\n    envFrom: [A]',
      told: /^t\.yaml:5:15: .*is in both `env` and `envFrom`/,
    },
    {
      why: 'names what is no variable',
      lines: '    envFrom: [A-B]',
      told: /^t\.yaml:4:15: invalid variable name/,
    },
    {
      why: 'names what runs code',
      lines: '    envFrom: [BASH_ENV]',
      told: /^t\.yaml:4:15: .*would run code/,
    },
    { why: 'gives a map', lines: '    envFrom: { A: x }', told: /^t\.yaml:4:14: `envFrom` must be a list/ },
  ])('that $why is understood', ({ lines, told }) => {
    expect(problemsOf(lines, { A: '1', B: '2' })).toMatch(told);
  });
});

describe('a secret that is typed into a task', () => {
  const letters = (count: number) => 'aB3dE6gH9jK'.repeat(9).slice(0, count);

  test.each([
    { why: 'a key of a model', task: { env: { KEY: `sk-ant-${letters(30)}` } }, place: /^KEY of task a/ },
    {
      why: 'a token in a prompt',
      task: { prompt: `push with ghp_${letters(36)} please` },
      place: /^prompt of task a/,
    },
    {
      why: 'a password in an address',
      task: { run: 'psql postgres://shop:s3cr3t-word@db/x' },
      place: /^run of task a/,
    },
    {
      why: 'a private key',
      task: { env: { PEM: '-----BEGIN RSA PRIVATE KEY-----\nMII' } },
      place: /^PEM of/,
    },
    {
      why: 'a random value under a telling name',
      task: { env: { DB_PASSWORD: letters(16) } },
      place: /^DB_PASSWORD of/,
    },
  ])('is pointed out: $why', ({ task, place }) => {
    const warning = secretWarning([{ id: 'b' }, { id: 'a', ...task }]);
    expect(warning).toMatch(place);
    expect(warning).toMatch(/envFrom: \[\w+\].*--env-from/);
    expect(warning).not.toContain(letters(16));
  });

  test.each([
    {
      why: 'settings',
      task: { env: { CI: '1', NODE_ENV: 'test', SESSION_TOKEN: 'test', GIT_COMMIT: letters(40) } },
    },
    { why: 'a password for tests', task: { env: { PGPASSWORD: 'postgres', DB_SECRET: 'change-me-please' } } },
    {
      why: 'an address of a test database',
      task: { run: 'DATABASE=postgres://postgres:postgres@localhost npm test' },
    },
    {
      why: 'talk of secrets',
      task: { prompt: 'Rotate the API_KEY, and the token of sk-learn; see ask-anthropic-about-it.md' },
    },
    { why: 'a long text', task: { prompt: '://a'.repeat(60_000) } },
  ])('is not made out of $why', ({ task }) => {
    expect(secretWarning([{ id: 'a', ...task }])).toBeUndefined();
  });
});
