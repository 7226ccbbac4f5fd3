import { once } from 'node:events';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { GitHub, rejected } from '../../support/github.ts';
import { ok, openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

/** The one host for which gh uses plain HTTP. */
const HOST = 'github.localhost';

test('the real gh opens one pull request despite a lost response, updates it, and reports why it cannot', async () => {
  const repository = new TestRepository();
  const bare = join(repository.folder, 'origin.git');
  repository.commit({ 'a.txt': 'a\n' });
  repository.git('clone', '--quiet', '--bare', '.', bare);
  repository.git('remote', 'add', 'origin', bare);
  repository.git('remote', 'add', 'upstream', `http://${HOST}/acme/app.git`);
  const github = new GitHub(HOST, (branch) => repository.in(bare, 'rev-parse', branch));
  for (let count = 0; count < 120; count += 1) github.add({});

  // gh sends every request to this socket.
  const socket = join(repository.folder, 'gh.sock');
  const server = createServer(async (request, response) => {
    const query = await text(request);
    const { body, status } = github.reply(query);
    if (query.includes('createPullRequest')) request.socket.destroy();
    else response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  });
  await once(server.listen(socket), 'listening');
  onTestFinished(() => void server.close());
  const opened = openProject({ GH_HOST: HOST, GH_TOKEN: 'test', GH_TELEMETRY: 'false', DO_NOT_TRACK: '1' });
  const project = { ...opened, run: (args: readonly string[]) => opened.run(args, { cwd: repository.top }) };
  project.env.GH_CONFIG_DIR = project.folder;
  project.write('config.yml', `version: "1"\nhttp_unix_socket: ${socket}\n`);

  const tasks = [{ id: 'b', title: 'Fixes #1 for @ann', run: 'echo b > b.txt' }];
  const plan = project.write('plan.json', JSON.stringify({ workspace: 'worktree', tasks }));
  const { exitCode, stderr, stdout } = await project.run(['run', plan, '--agents', '1', '--pr', '--json']);
  const url = `https://${HOST}/acme/app/pull/121`;
  expect(stderr).toMatch(/cannot connect to GitHub: .*EOF; retrying in/);
  expect([exitCode, JSON.parse(stdout)]).toMatchObject([0, { pullRequest: url }]);
  const [pull, ...others] = github.pulls.slice(120);
  if (pull === undefined) throw new Error('no pull request was opened');
  expect({ title: pull.title, others }).toEqual({ title: 'Fixes #\u200B1 for @\u200Bann', others: [] });
  expect(repository.in(bare, 'log', '-1', '--format=%s', pull.headRefName)).toBe('Fixes (#1) for @ ann');

  const generated = pull.body;
  pull.body = 'Please review.';
  const land = ['runs', 'land', pull.headRefName.split('/')[1] ?? '', '--pr'];
  const cause = 'Resource not accessible by personal access token';
  github.intercept = (query, execute) => (query.startsWith('mutation') ? rejected(cause) : execute());
  expect(await project.run(land)).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining(`${url}, whose commits were pushed: gh: ${cause}`),
  });

  github.intercept = (_, execute) => execute();
  await ok(project, land);
  expect(pull.body).toBe(`Please review.\n\n${generated}`);
});
