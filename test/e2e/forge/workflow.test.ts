import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { readWorkflow, runJob } from '../../support/forge/actions-runner.ts';
import { hostedRepository } from '../../support/forge/followed-project.ts';
import { discount, done, SHOP, tested } from '../../support/guides/shop.ts';
import { openProject, ROOT } from '../../support/process/harness.ts';
import { write } from '../../support/worktree/repository.ts';

const CI = '.github/workflows/ci.yml';
const ciWith = (checkout) => `on: push\njobs:\n  test:\n    steps:\n      - uses: ${checkout}\n      - run: npm test\n`;

/** What GitHub does when the token of a job pushes a changed workflow. */
const UPDATE_HOOK = `#!/bin/sh
file=$(git diff --name-only "main...$3" -- .github/workflows | head -1)
[ -z "$file" ] && exit
echo "refusing to allow a GitHub App to create or update workflow \\\`$file\\\` without \\\`workflows\\\` permission" >&2
exit 1`;

const item = (number, coveredBy, outcome?) => ({ id: `item-${number}`, text: 'It', item: true, coveredBy, outcome });
const task = (id) => ({ id, title: id, prompt: 'Do it.' });
const CAST = {
  plans: [
    {
      criteria: [item(11, ['codes']), item(12, ['ci']), item(13, [], { is: 'open', reason: 'What should it cost?' })],
      tasks: [task('codes'), task('ci')],
    },
    { criteria: [item(13, ['wrap'])], tasks: [task('wrap')] },
  ],
  tasks: {
    codes: [discount()],
    ci: [done('Update the checkout action', 'It is at v7.', { [CI]: ciWith('actions/checkout@v7') })],
    wrap: [done('Offer gift wrapping', 'It costs 2.', tested('wrap', '(sum) => sum + 2', 'wrap(40), 42'))],
    repair: [done('Ignore the case of codes', '[1] changed: As asked.', discount(0.9, 'code.toUpperCase()').files)],
  },
};

/** A repository with the workflow of `examples/`. Its programs that install software do nothing. */
async function openActions() {
  const files = {
    ...SHOP,
    [CI]: ciWith('actions/checkout@v4'),
    'raft-manager.yaml': 'verify: node --test\nsandbox: off\n',
  };
  const { bare, github, repository } = await hostedRepository(files);
  const { permissions, steps } = readWorkflow(join(ROOT, 'examples/night.yml'));
  const [bin, { model }] = [join(repository.folder, 'bin'), github];
  const programs = {
    ...{ sudo: '', curl: '', npm: '', 'raft-manager': `exec '${ROOT}/bin/raft-manager' "$@"` },
    claude: `echo "$ANTHROPIC_API_KEY$CLAUDE_CODE_OAUTH_TOKEN$GH_TOKEN" >>'${bin}/logins'
      exec node '${ROOT}/test/support/guides/client.mjs' claude '${bin}' "$@"`,
  };
  write(bin, { 'cast.json': JSON.stringify(CAST) });
  for (const [name, script] of Object.entries(programs))
    writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  writeFileSync(join(bare, 'hooks/update'), UPDATE_HOOK, { mode: 0o755 });
  model.jobPermissions = permissions;
  const project = openProject({
    ...github.environment,
    ...{ GH_TOKEN: undefined, GH_ENTERPRISE_TOKEN: undefined, PATH: `${bin}:${process.env.PATH}` },
    ...{ RAFT_MANAGER_DIR: undefined, RAFT_MANAGER_TRUST_DIR: undefined },
  });
  // gh finds the repository by the remote `github`, which git never contacts.
  const checkout = `git clone --quiet '${bare}' . && git remote add github https://${model.host}/acme/app.git`;
  const night = async (secrets) => {
    write(bin, { logins: '' });
    const context = { 'vars.RAFT_MANAGER_TARBALL': 'https://example.test/raft-manager.tgz', ...secrets };
    const job = await runJob(steps, { checkout, context, project });
    return { ...job, logins: [...new Set(readFileSync(join(bin, 'logins'), 'utf8').match(/.+/g))] };
  };
  return { model, night, repository };
}

test('the example workflow serves a team for three nights, each in a fresh clone', async () => {
  const { model, night, repository } = await openActions();
  const labels = { ready: ['ann', 10] };
  model.issues.push(...[11, 12, 13, 14].map((number) => ({ number, by: 'ann', labels, comments: [] })));
  const [proposed, workflow, question, assigned] = model.issues;
  assigned.assignees = ['ann'];
  const ours = ({ comments }) => comments.flatMap(([by, body]) => (by === model.viewer ? body : []));
  const closed = () => model.pulls.map(({ body }) => body.match(/(?<=Closes )#\d+/g).join());

  const first = await night({ 'secrets.ANTHROPIC_API_KEY': 'key' });
  expect(closed(), first.output).toEqual(['#11']);
  expect(first.logins).toEqual(['key']);
  expect(model.issues.map(ours)).toEqual([
    [],
    [expect.stringContaining('workflow')],
    [expect.stringContaining('What should it cost?')],
    [],
  ]);
  expect(first.artifacts.map((path) => basename(path))).toEqual(['report.html', 'work.bundle']);
  repository.git('fetch', '--quiet', first.artifacts[1], 'refs/*:refs/heads/saved/*');
  expect(repository.git('log', '--branches=saved', '--format=%s')).toContain('Update the checkout action');

  const request = model.thread('ann', 'discount.js:1', 'Ignore the case.').comments[0];
  question.comments.push(['ann', 'Charge 2.', new Date().toISOString()]);
  const second = await night({ 'secrets.CLAUDE_CODE_OAUTH_TOKEN': 'subscription' });
  expect(closed(), second.output).toEqual(['#11', '#13']);
  expect(second.exitCodes, second.output).toEqual([0, 0, 0, 0]);
  expect(second.output).toMatch(/Cost of the whole night: \$.* for planning and \$.* for repairs/);
  expect(second.logins).toEqual(['subscription']);
  expect(model.read(model.headOf(), 'discount.js')).toContain('toUpperCase');
  expect(model.pull.body).toContain('Ignore the case of codes');
  expect(model.repliesTo(request)).toHaveLength(1);

  proposed.comments.push(['ann', 'Also trim the code.', new Date().toISOString()]);
  const third = await night({ 'secrets.ANTHROPIC_API_KEY': 'key' });
  expect(third.exitCodes, third.output).toEqual([0, 0, 0, 0]);
  expect(third.output).toMatch(/no report is written to .*report\.html/);
  expect(ours(proposed)).toEqual([expect.stringMatching(/pull\/1\s+Please request changes there/)]);
  expect(third.logins).toEqual([]);
  expect(third.output).toMatch(/review.*pull\/1\b.*pull\/2\b/s);
  expect([workflow, question].map((issue) => ours(issue).length)).toEqual([1, 1]);
  expect(model.repliesTo(request)).toHaveLength(1);
});
