import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import type { StartedTask } from '#surfaces/board/task-wire.ts';
import type { Refused } from '#surfaces/board/wire.ts';
import { startBoard } from '../../support/board/client.ts';
import { runContract } from '../../support/runs/contract.ts';

runContract('the board', async ({ project, repository }) => {
  const board = await startBoard(project, [], { cwd: repository.top });
  const call = async <T>(path: string, body?: object): Promise<T> => {
    const response = await board.send(`/api/runs${path}`, body);
    if (!response.ok) throw new Error(((await response.json()) as Refused).error);
    return (await response.json()) as T;
  };
  // An open page must not disturb any of this.
  await board.follow();
  return {
    start: async ({ agents, executor, tasks }) =>
      (await call<RunJson>('', { name: 'plan', tasks, agents, executor })).id,
    list: () => call<RunJson[]>(''),
    async get(name) {
      const { run, tasks } = await call<{ run: RunJson; tasks: TaskJson[] }>(`/${name}`);
      return { state: run.state, tasks };
    },
    add: (run, task) => call(`/${run}/tasks`, task),
    answer: (run, task, text) => call(`/${run}/tasks/${task}/decide`, { choice: 'answer', text }),
    cancel: (run) => call(`/${run}/cancel`, {}),
    resume: (run) => call(`/${run}/resume`, {}),
    land: (run, into) => call(`/${run}/land`, { into }),
    async revert(run, task) {
      const { id, runId } = await call<StartedTask>(`/${run}/tasks/${task}/revert`, {});
      return `${runId}/${id}`;
    },
    defaultRun: {
      add: (task) => call('/default/tasks', task),
      stateOf: async (task) => (await call<{ state: string }>(`/default/tasks/${task}`)).state,
      answer: (task, text) => call(`/default/tasks/${task}/decide`, { choice: 'answer', text }),
      followUp: (task, text) => call(`/default/tasks/${task}/follow-up`, { text }),
    },
  };
});
