// Under Wine 8, `connect` fails with UNKNOWN if the socket has TCP keepalive, as with fetch and KafkaJS.
require("node:net").Socket.prototype.setKeepAlive = function () {
  return this;
};
