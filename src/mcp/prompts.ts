import type { GetPromptResult, McpServer } from '@modelcontextprotocol/server';
import * as z from 'zod';

/** Registers the prompts, which clients offer to users as commands. */
export function registerPrompts(server: McpServer): void {
  server.registerPrompt(
    'coordinate',
    {
      title: 'Coordinate',
      description: 'Split a goal into tasks, submit them to the swarm, and report the results.',
      argsSchema: z.object({ goal: z.string().describe('the goal to accomplish') }),
    },
    ({ goal }) => userMessage(coordination(goal)),
  );
  server.registerPrompt(
    'recover',
    {
      title: 'Recover',
      description: 'Diagnose a stalled swarm and restore progress.',
    },
    () => userMessage(RECOVERY),
  );
}

function userMessage(text: string): GetPromptResult {
  return { messages: [{ role: 'user', content: { type: 'text', text } }] };
}

function coordination(goal: string): string {
  return `Use the swarm to accomplish this goal:

${goal}

1. Call swarm_status. If there is no quorum, stop and report that.
2. Split the goal into independent tasks. Give each a self-contained prompt that does not rely on this conversation. Use
   dependsOn for tasks that must complete first, and requires for required capabilities.
3. Submit all tasks in one task_submit call. Set key to an idempotency key, so that a retry does not create duplicates.
4. Work on the tasks that no other worker claims: call task_next, do the work, then call task_update with the fence. Call
   files_reserve before editing files that other agents might edit, and files_release afterwards.
5. Monitor the remaining tasks with task_list until all have finished. A parked or blocked task needs the user's attention:
   report why.
6. Report the result of every task by id, including which tasks failed and why.

A claim or completion takes effect only if the call succeeds. On STALE_FENCE, stop working on that task immediately.`;
}

const RECOVERY = `The swarm is not making progress. Find the cause and fix it:

1. Call swarm_status and check for a coordinator and a quorum. Without them no change can be committed. The members tool
   shows which nodes are down, and "raft-manager up" restarts those on this machine. Wait for a quorum before you continue.
2. Check whether the swarm is paused or its budget is exhausted. Report either condition; only the user may change it.
3. Call task_list with the states failed, parked and blocked, and read each reason. Pass a taskId to see a task's notes and
   output. A blocked task is waiting for the dependency named in its reason. Once the cause is fixed, run
   "raft-manager task retry ID" to retry a failed or parked task.
4. Call task_list with the state running. A task whose agent is no longer a member returns to the queue when its lease
   expires. Cancel a task only if the user asks you to.
5. If swarm_status lists tasks that you have claimed but are not working on, call task_update with action release.
6. Call verify to check that all nodes have the same state. The user must replace any node that differs.

Report what was wrong, what you did, and what the user still has to decide.`;
