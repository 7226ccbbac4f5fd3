import { connectMcp, type McpClient } from '../../support/process/mcp-client.ts';
import { runContract } from '../../support/runs/contract.ts';

interface Shown {
  readonly run: string;
  readonly state: string;
  readonly tasks: readonly { readonly taskId: string; readonly state: string }[];
}

runContract('MCP', ({ executor, project, repository }) => {
  let session: Promise<McpClient> | undefined;
  const call = async <T = void>(name: string, input: Record<string, unknown>): Promise<T> => {
    // Only the user can choose the executor, with an option of the server.
    session ??= connectMcp(project, { args: ['--executor', executor], cwd: repository.top });
    return (await session).call<T>(name, input);
  };
  return {
    async start(plan) {
      return (await call<Shown>('run_start', { tasks: plan.tasks, agents: plan.agents })).run;
    },
    async list() {
      const { runs } = await call<{ runs: readonly Shown[] }>('run_status', {});
      return runs.map(({ run, state }) => ({ id: run, state }));
    },
    async get(run) {
      const { state, tasks } = await call<Shown>('run_status', { run });
      return { state, tasks: tasks.map((task) => ({ id: task.taskId.replace(`${run}/`, ''), state: task.state })) };
    },
    add: (run, task) => call('task_submit', { run, tasks: [task] }),
    answer: (run, task, text) => call('task_review', { taskId: `${run}/${task}`, action: 'answer', text }),
    cancel: (run) => call('run_update', { run, action: 'cancel' }),
    resume: (run) => call('run_update', { run, action: 'resume' }),
    land: (run, into) => call('run_land', { run, into }),
    revert: async (run, task) =>
      (await call<{ taskId: string }>('task_review', { taskId: `${run}/${task}`, action: 'revert' })).taskId,
    defaultRun: {
      add: (task) => call('task_submit', { tasks: [task] }),
      stateOf: async (taskId) => (await call<Shown>('task_list', { taskId })).tasks[0]?.state,
      answer: (taskId, text) => call('task_review', { taskId, action: 'answer', text }),
    },
  };
});
