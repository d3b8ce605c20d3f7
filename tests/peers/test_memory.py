"""Overloads a node that has 512 MiB with photos that Pillow makes, and with large writes."""

import base64
import collections
import concurrent.futures
import io
import random
from pathlib import Path

from harness import PeerTest, pip

RELEASE_FILES_MIB = 96


def jpeg(padding=0, **options):
    """Returns a picture of 24 megapixels in base64."""
    from PIL import Image

    file = io.BytesIO()
    picture = Image.effect_mandelbrot((600, 400), (-2, -1, 1, 1), 30).convert("RGB")
    picture.resize((6000, 4000), Image.Resampling.NEAREST).save(file, "jpeg", **options)
    return base64.b64encode(file.getvalue() + bytes(padding)).decode()


class Memory(PeerTest):
    @classmethod
    def setUpClass(cls):
        pip("pillow", "pillow==11.3.0")
        cls.node = cls.start_node("--memory", "512MiB")

    def status(self, endpoint, body):
        try:
            return self.node.send(endpoint, body, {"Commons-Timeout-Ms": "60000"})[0]
        except OSError:
            # The node refused the request, and closed the connection while the body was still being sent.
            return "closed"

    def test_the_node_stays_within_its_budget(self):
        thumbnail = ("image/Resize", {"base64": jpeg(), "width": 800})
        large = ("image/Resize", {"base64": jpeg(padding=9 << 20), "width": 800})
        write = ("cache/Set", {"key": "k", "value": random.Random(1).randbytes(400 << 10).hex()})
        with concurrent.futures.ThreadPoolExecutor(64) as pool:
            self.assertEqual(list(pool.map(lambda call: self.status(*call), [thumbnail] * 4)), [200] * 4)
            storm = [thumbnail, large, *[write] * 8] * 30
            statuses = collections.Counter(pool.map(lambda call: self.status(*call), storm))
        self.assertLessEqual(set(statuses), {200, 429, "closed"})
        self.assertEqual(self.status(*large), 200)
        status = Path(f"/proc/{self.node.process.child.pid}/status").read_text()
        peak_mib, files_mib = (int(status.split(name)[1].split()[0]) >> 10 for name in ["VmHWM:", "RssFile:"])
        print(f"peak memory {peak_mib} MiB with {files_mib} MiB of mapped files, responses {dict(statuses)}")
        # An unoptimised binary maps far more code than the one that ships, so only the size of that one counts.
        self.assertLess(peak_mib - files_mib + min(files_mib, RELEASE_FILES_MIB), 512)

    def test_a_picture_that_cannot_fit_is_refused(self):
        error = self.node.error("image/Resize", base64=jpeg(progressive=True), width=800)
        self.assertEqual((error["code"], error["reason"]), (413, "image_too_large"))
