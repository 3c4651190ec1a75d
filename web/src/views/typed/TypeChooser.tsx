// Sets the type of an empty bucket.

import { useState } from 'preact/hooks';
import { bucketPath, get, put } from '../../api/client';
import { bucketTypes, type Bucket, type BucketType } from '../../api/types';
import { Act, Select } from '../../parts/basic';

export function TypeChooser({ bucket, type, onChanged }: { bucket: string; type: BucketType; onChanged: () => void }) {
  const [chosen, setChosen] = useState<BucketType | null>(null);
  const save = async () => {
    // PUT replaces all properties, so the others are read and sent back.
    const path = bucketPath('/v1/buckets', bucket);
    await put(path, { ...(await get<Bucket>(path)), type: chosen ?? type });
    onChanged();
  };
  return (
    <div class="tools typed">
      <Select label="Bucket type" value={chosen ?? type} choices={bucketTypes.map((value) => ({ value, label: value }))} onChange={setChosen} />
      <Act allowed run={save}>Set type</Act>
      <span role="status">The type is {type}. It can change only while the bucket is empty.</span>
    </div>
  );
}
