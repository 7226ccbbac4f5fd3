// A program that uses the built package. It executes the calls that its parent sends, and hosts their runs.
const { listRuns, openRun, runPlan, SwarmClient } = await import(process.argv[2]);

const calls = {
  start: async (plan, options) => (await runPlan(plan, options)).id,
  list: () => listRuns(),
  method: async (run, options, method, args) => (await openRun(run, options))[method](...args),
  async client(method, ...args) {
    const client = await SwarmClient.connect();
    return client[method](...args).finally(() => client.close());
  },
};

process.on('message', async ({ args, call, id }) => {
  try {
    process.send({ id, value: await calls[call](...args) });
  } catch (error) {
    process.send({ id, error: error.message });
  }
});
process.on('disconnect', () => process.exit());
