import { expect, test } from 'vitest';
import { ok } from '../../support/process/harness.ts';
import { LandingProject } from '../../support/runs/landing.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';

/** Tasks in `api`, `api` and `web`, whose check fails if its directory has `broken`. `scripts` has the last one, and `land`. */
function open(scripts: { readonly web?: string; readonly land?: string }) {
  const project = openRepositoryProject();
  const { folder, repository } = project;
  repository.commit({ 'api/main': '', 'web/main': '' });
  const verify = `[ $AGENT_ID != landing ] || basename "$PWD" >>${folder}/checks; test ! -e broken`;
  const tasks = [
    { id: 'one', directory: 'api', prompt: 'Work' },
    { id: 'two', directory: 'api', prompt: 'Work' },
    { id: 'web', directory: 'web', prompt: 'Work', dependsOn: ['one', 'two'] },
  ];
  const agent = `top='${repository.top}'
    case $TASK_ID in land*) ${scripts.land ?? ''}\n;; web) echo task >main; ${scripts.web ?? ''}\n;; *) touch $TASK_ID;; esac`;
  const executor = `exec: bash ${project.write('agent.sh', agent)}`;
  const args = ['run', project.plan({ tasks, verify }), '--agents', '1', '--executor', executor];
  return { args, project, repository };
}

const commitOnMain = (path: string) => `echo user >$top/${path}; git -C $top commit -qam user`;

test('each check runs once in each of its directories on a moved target', async () => {
  const { args, project } = open({ web: commitOnMain('base.txt') });
  await ok(project, [...args, '--into', 'main']);
  expect(project.read('checks')).toBe('web\napi\n');
});

test('a check that fails only on the moved target blocks, and one that failed before is reported', async () => {
  const { args, project, repository } = open({});
  await ok(project, args);
  const main = repository.commit({ 'api/broken': '' });
  expect(await project.run(['runs', 'land', 'plan'])).toMatchObject({ exitCode: 1 });
  expect(repository.git('rev-parse', 'main')).toBe(main);

  const obsolete = open({ web: `touch ../api/broken; ${commitOnMain('base.txt')}` });
  const stdout = expect.stringMatching(/the verify of task (one|two) fails, as it did before/);
  expect(await obsolete.project.run([...obsolete.args, '--into', 'main'])).toMatchObject({ exitCode: 0, stdout });
});

test('the target is not blamed for failing a check that needs the work of the run', async () => {
  const verify = 'test -e a.txt && { test ! -e user.txt || test -e adapted.txt; }';
  const story = new LandingProject({ during: 'commit_on_main user.txt user', land: 'touch adapted.txt', verify });
  expect(await story.run('--into', 'main')).toMatchObject({ exitCode: 0 });
  expect(story.files()).toEqual(['a.txt', 'adapted.txt', 'b.txt', 'base.txt', 'user.txt']);
});

test.each(['before', 'after'])('a resolution %s the end of the run must pass the other checks too', async (when) => {
  const land = 'if [ $TASK_ID = land ]; then echo both >main; touch ../api/broken; else rm broken; touch fixed; fi';
  const { args, project } = open({ web: commitOnMain('web/main'), land });
  await ok(project, when === 'before' ? [...args, '--into', 'main'] : args);
  if (when === 'after') await ok(project, ['runs', 'land', 'plan']);
  expect(project.files('main')).toEqual(['api/fixed', 'api/main', 'api/one', 'api/two', 'base.txt', 'web/main']);
  expect(project.repository.git('for-each-ref', '--format=%(refname)')).toBe('refs/heads/main');
});
