// A custom agent (`exec:`) that follows a script instead of calling a model. Like any such agent, it runs in the task's
// worktree, reads its prompt from standard input, and ends its output with a result.

import { text } from 'node:stream/consumers';
import { SCRIPTS } from './scripts.mjs';

const prompt = await text(process.stdin);
const script = SCRIPTS.get(process.env.TASK_ID);
// When the merge queue returns a change, the prompt has a line with the conflicts or the output of the tests.
const feedback = /^follow-up: (.*)$/m.exec(prompt)?.[1];

if (script === undefined) console.log('BLOCKED: I am a script, and know only the tasks of the demo.');
else if (process.env.AGENT_NAME === 'divider') script.divide(prompt);
else if (feedback !== undefined && script.revise !== undefined) await script.revise();
else if (prompt.includes('# Second pass')) await script.secondPass();
else await script.work();
