import type { RunJson } from '#domain/run/run.ts';
import type { RunHistory } from '#views/history.ts';
import { runContract } from '../../support/runs/contract.ts';

runContract('the command line', ({ project, repository }) => {
  async function call<T>(...args: readonly string[]): Promise<T> {
    const { exitCode, stderr, stdout } = await project.run([...args, '--json'], { cwd: repository.top });
    if (exitCode !== 0) throw new Error(`exit code ${exitCode}: ${stderr}`);
    return JSON.parse(stdout) as T;
  }
  return {
    start: async ({ agents, executor, path }) =>
      (await call<RunJson>('run', path, '--detach', '--executor', executor, '--agents', String(agents))).id,
    list: () => call('runs', 'list'),
    async get(name) {
      const { run, tasks } = await call<RunHistory>('runs', 'show', name);
      return { state: run.state, tasks };
    },
    add: (run, task) =>
      call('task', 'add', '--in', run, '--file', project.write('added.json', JSON.stringify({ tasks: [task] }))),
    answer: (run, task, text) => call('review', 'answer', `${run}/${task}`, text, '--detach'),
    cancel: (run) => call('runs', 'cancel', run),
    resume: (run) => call('runs', 'resume', run, '--detach'),
    land: (run, into) => call('runs', 'land', run, '--into', into),
    revert: async (run, task) => (await call<{ taskId: string }>('task', 'revert', task, '--run', run)).taskId,
    defaultRun: {
      add: ({ id, prompt, verify, workspace }) =>
        call('task', 'add', id, '--prompt', prompt, '--workspace', workspace, '--verify', verify),
      stateOf: async (task) => (await call<{ state: string }>('task', 'show', task)).state,
      answer: (task, text) => call('review', 'answer', task, text),
      followUp: (task, text) => call('task', 'follow-up', task, text),
    },
  };
});
