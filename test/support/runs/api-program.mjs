// A program that uses the built package. It executes the calls that its parent sends, and hosts their runs.
const { listRuns, openRun, runPlan } = await import(process.argv[2]);

const calls = {
  start: async (plan, options) => (await runPlan(plan, options)).id,
  list: () => listRuns(),
  method: async (run, options, method, args) => (await openRun(run, options))[method](...args),
};

process.on('message', async ({ args, call, id }) => {
  try {
    process.send({ id, value: await calls[call](...args) });
  } catch (error) {
    process.send({ id, error: error.message });
  }
});
process.on('disconnect', () => process.exit());
