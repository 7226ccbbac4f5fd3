import type { GetPromptResult, McpServer } from '@modelcontextprotocol/server';
import * as z from 'zod';

/** Registers the prompts, which clients offer to users as commands. */
export function registerPrompts(server: McpServer): void {
  server.registerPrompt(
    'coordinate',
    {
      title: 'Coordinate',
      description: 'Split a goal into tasks, run them in parallel, and report the results.',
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

1. Call run_status. If an unfinished run already covers the goal, continue with it at step 4.
2. Read the code, and write the tasks, the longest first. Give each an id, a title, a prompt that refers to the goal but does
   not rely on this conversation, and files (the paths or globs that it will change). Every task starts cold, and every stage
   adds a second pass and a test run. So keep connected work in one task, with its tests and documentation, and split only large
   independent parts or separate changes. Fix a shared interface in the prompts, and use dependsOn only if a task needs the
   code of another. Give each shared
   file, such as the changelog, to one task. Coders edit files and run checks in their own worktree; they cannot push, and
   other commands and the network may be denied. List untracked files that they need, such as a specification, in attachments.
   Write criteria for the whole goal: what the user can then do, including where features meet, each with the ids of its tasks
   in coveredBy. Claim only uses that the goal asks for. A tester checks them before the result lands.
   If the user wants a task file to review first, run
   "raft-manager plan GOAL" instead, which writes plan.yaml, and pass that as file in the next step.
3. Call run_start once with the goal, a short title, the criteria, your assumptions and all tasks.
   If the repository has a raft-manager.yaml, read it first, and omit every
   key that it sets; only the user may change or trust it. Unless a file has them, set verify to the project's test command,
   and setup to the command that prepares a fresh checkout. With tasks, set secondPass to true: a new conversation then runs
   and repairs each change before it is verified. Unless the user wants no reviewer, set reviewWhen to "findings":
   a reviewer agent then judges changed tests and checks before the user is asked. The run starts its own agents, and
   gives each of them the goal.
4. Call run_status with the run and the latest cursor as after, until the run is no longer running. To correct an agent
   while it works, call task_review with action tell, or with interrupt if its running tool must stop. The user can do the
   same with "raft-manager task tell".
5. For a parked or failed task, read its details with task_list, then answer or retry it with task_review. Ask the user
   before you approve or drop a task. Approving a check accepts an unmet goal.
6. When the run has finished, call run_land if the user wants the result merged.
7. Report the outcome, then the lists of the run's report in their order. An unmet or unchecked goal is not a success.
   Then report the result of every task by id, including which tasks failed and why.`;
}

const RECOVERY = `The swarm is not making progress. Find the cause and fix it:

1. Call swarm_status and check for a coordinator and a quorum. Without them no change can be committed. The members tool
   shows which nodes are down, and "raft-manager up" restarts those on this machine. Wait for a quorum before you continue.
2. Check whether the swarm is paused or its budget is exhausted. Report either condition; only the user may change it.
3. Call task_list with the states failed, parked and blocked, and read each reason. Pass a taskId to see a task's notes and
   output. A blocked task is waiting for the dependency named in its reason. Once the cause is fixed, call task_review to
   retry a failed or parked task. If run_status lists an interrupted run, resume it with run_update.
4. Call task_list with the state running. A task whose agent is no longer a member returns to the queue when its lease
   expires. Cancel a task only if the user asks you to.
5. If swarm_status lists tasks that you have claimed but are not working on, call task_update with action release.
6. Call verify to check that all nodes have the same state. The user must replace any node that differs.

Report what was wrong, what you did, and what the user still has to decide.`;
