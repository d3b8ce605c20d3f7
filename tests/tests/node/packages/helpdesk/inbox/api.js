export const Relay = ({ service, endpoint, body }, { asUser }) =>
  asUser.call(service, endpoint, body).then((reply) => ({ reply }), ({ reason }) => ({ reason }));

export async function* Greet(_, { user }) {
  yield { text: "Hello" };
  yield { text: user.email };
}
