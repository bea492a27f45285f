// Prints 15 minutes of one fleet's reports as KEY|VALUE, with the faults of real devices.
//
//     node examples/trucks/simulate.js truck|partner [END_TIME]
const MINUTE = 60_000;
const [fleet, end] = process.argv.slice(2);
const endMs = Math.floor((end === undefined ? Date.now() : Date.parse(end)) / MINUTE) * MINUTE;
if ((fleet !== "truck" && fleet !== "partner") || Number.isNaN(endMs)) {
  console.error("usage: simulate.js truck|partner [END_TIME, such as 2027-01-08T09:00Z]");
  process.exit(2);
}
const startMs = endMs - 15 * MINUTE;

/** @param {number} number @param {number} second @param {number} atMs */
function print(number, second, atMs, key = `${fleet}-${number}|`) {
  const position = { latitude: 48 + number / 10, longitude: (11_000 + second) / 1_000 };
  const meters = 150 + ((number * 31 + second * 7) % 100);
  console.log(key + JSON.stringify({ atMs, ...position, meters }));
}

for (let second = 0; second < 900; second += 10) {
  const nowMs = startMs + second * 1_000;
  const minute = second / 60;

  // Wrong clocks: 2099, ten minutes fast, and 1970.
  print(1, second, Date.UTC(2099, 0) + second * 1_000);
  print(2, second, nowMs + 10 * MINUTE);
  print(3, second, second * 1_000);
  // One truck is silent for five minutes, and one for good.
  if (minute < 3 || minute >= 8) print(4, second, nowMs);
  if (minute < 12) print(5, second, nowMs);
  for (let number = 6; number <= 20; number++) print(number, second, nowMs);

  if (minute % 4 === 0) {
    console.log(`${fleet}-6|{"atMs":${nowMs},"latit`);
    console.log(`${fleet}-7|{"atMs":${nowMs},"latitude":"north"}`);
    if (fleet === "partner") print(8, second, nowMs, ""); // No key.
  }
  // Delayed reports: one within the grace period, and one three minutes late.
  if (minute % 6 === 0 && minute > 0) {
    print(9, second - 15, nowMs - 15_000);
    print(10, second - 185, nowMs - 185_000);
  }
}
// A new truck, which has no driver yet.
print(21, 895, endMs - 5_000);
