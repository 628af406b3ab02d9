/** An actor whose reminders and messages fail until its state is repaired. */
export const tillSource = (more = '') => `import { defineDurableActor } from 'skein/actor';
const book = (state, entry) => {
  if (state.isBroken) throw new Error('the till is jammed');
  state.booked.push(entry);
};
export default defineDurableActor({
  kind: 'till',
  state: () => ({ isBroken: false, booked: [] }),
  ${more}
  methods: {
    read: (state) => state,
    jam: (state) => void (state.isBroken = true),
    book,
    later: (_, { name, ...time }, ctx) => ctx.remind(name, time, name),
    forward: (_, { to, entry }, ctx) => ctx.send('till', to, 'book', entry),
  },
  reminders: { close: (state, { payload }) => book(state, payload) },
});`;

export const TILL = { 'till.ts': tillSource() };
