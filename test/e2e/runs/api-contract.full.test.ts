import { fork } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { commandFor } from '#domain/task/decision.ts';
import type { OpenRunOptions, Run } from '#index.ts';
import { ROOT } from '../../support/process/harness.ts';
import { type RunDriver, type RunSetting, runContract } from '../../support/runs/contract.ts';

type Response = { readonly id: number; readonly value?: unknown; readonly error?: string };

/** The calls run in a separate program, which has the environment of the project. The project kills it at the end. */
function openDriver({ project, repository }: RunSetting): RunDriver {
  const library = pathToFileURL(join(ROOT, 'dist/index.js')).href;
  const options = { cwd: repository.top, env: project.env, execArgv: [] };
  const program = fork(join(ROOT, 'test/support/runs/api-program.mjs'), [library], options);
  const pending = new Map<number, (response: Response) => void>();
  program.on('message', (response: Response) => pending.get(response.id)?.(response));
  program.on('exit', (code) => {
    for (const [id, settle] of pending) settle({ id, error: `the program exited with code ${code}` });
  });
  const send = <T>(call: string, ...args: readonly unknown[]): Promise<T> =>
    new Promise((resolve, reject) => {
      const id = pending.size;
      pending.set(id, ({ error, value }) => (error === undefined ? resolve(value as T) : reject(new Error(error))));
      program.send({ id, call, args });
    });
  const on = <T>(run: string, method: keyof Run, args: readonly unknown[] = [], opened: OpenRunOptions = {}) =>
    send<T>('method', run, opened, method, args);
  return {
    start: ({ agents, executor, tasks }) => send('start', { tasks }, { agents, executor }),
    list: () => send('list'),
    get: (run) => on(run, 'status'),
    add: (run, task) => on(run, 'add', [[task]]),
    answer: (run, task, text) => on(run, 'answer', [task, text]),
    cancel: (run) => on(run, 'cancel'),
    resume: (run) => on(run, 'resume', [], { detach: true }),
    land: (run, into) => on(run, 'land', [{ into }]),
    revert: async (run, task) => (await on<{ taskId: string }>(run, 'revert', [task])).taskId,
    defaultRun: {
      add: (task) => send('client', 'submit', [task]),
      stateOf: async (task) => (await send<{ state: string }>('client', 'task', task)).state,
      answer: (task, text) => send('client', 'execute', commandFor(task, { choice: 'answer', text }, 'test')),
    },
  };
}

runContract('the API', openDriver);
